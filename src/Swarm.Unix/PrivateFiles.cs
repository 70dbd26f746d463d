// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>
/// Creates files that only their owner can access, and replaces them durably. Works on Linux, macOS and Windows. On Windows, the system and
/// the administrators have access too, like root on other systems. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PrivateFiles
{
    private const UnixFileMode ReadAndWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const int SharingViolation = unchecked((int)0x80070020);
    private const int MaxMoveAttempts = 100;
    private const int MoveDelayMilliseconds = 20;

    /// <summary>Creates a directory if it does not exist. An existing directory and new parents keep the usual permissions.</summary>
    /// <param name="others">Permissions for other users. Ignored on Windows.</param>
    public static void CreateDirectory(string path, UnixFileMode others = UnixFileMode.None)
    {
        if (!OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path, ReadAndWrite | UnixFileMode.UserExecute | others);
            return;
        }

        var directory = new DirectoryInfo(path);
        if (!directory.Exists)
        {
            directory.Parent?.Create();
            directory.Create(CreateRules<DirectorySecurity>(InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit));
        }
    }

    /// <summary>Opens a file without a buffer. A new file has its permissions from the start. An existing file keeps its permissions.</summary>
    public static FileStream Open(string path, FileMode mode, FileAccess access, FileShare share, FileOptions options = FileOptions.None)
    {
        if (mode == FileMode.Open)
        {
            return new FileStream(path, mode, access, share, bufferSize: 0, options);
        }

        if (OperatingSystem.IsWindows())
        {
            FileSystemRights rights = FileSystemRights.Write | FileSystemRights.Synchronize;
            if (access.HasFlag(FileAccess.Read))
            {
                rights |= FileSystemRights.Read;
            }

            return new FileInfo(path).Create(mode, rights, share, bufferSize: 1, options, CreateRules<FileSecurity>(InheritanceFlags.None));
        }

        return new FileStream(
            path,
            new FileStreamOptions
            {
                Mode = mode,
                Access = access,
                Share = share,
                Options = options,
                BufferSize = 0,
                UnixCreateMode = ReadAndWrite,
            }
        );
    }

    /// <summary>Removes the permissions of other users from an existing file or socket.</summary>
    public static void Restrict(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            new FileInfo(path).SetAccessControl(CreateRules<FileSecurity>(InheritanceFlags.None));
        }
        else
        {
            File.SetUnixFileMode(path, ReadAndWrite);
        }
    }

    /// <summary>
    /// Renames a file. Windows rejects this while another program reads one of the files, for example a virus scanner. Then this method
    /// tries again for 2 seconds.
    /// </summary>
    public static void Move(string from, string to, bool overwrite) =>
        RetryWhileInUse(() => File.Move(from, to, overwrite), OperatingSystem.IsWindows() ? MaxMoveAttempts : 1);

    /// <summary>Makes new names in a directory durable. .NET has no API for this.</summary>
    /// <exception cref="IOException">The directory cannot be opened or flushed. <see cref="Exception.HResult"/> is the error number.</exception>
    public static void SyncDirectory(string path)
    {
        // NTFS journals changes of names in order with the files. So Windows needs no call.
        if (OperatingSystem.IsLinux())
        {
            // EINVAL: the file system does not support this call. Some in-memory and network file systems return this error.
            using SafeFileHandle directory = LibC.TryOpen(path, Linux.O_RDONLY | ArchitectureConstants.Current.O_DIRECTORY);
            if (directory.IsInvalid || (LibC.SyncDirectory(directory) < 0 && Marshal.GetLastPInvokeError() != Linux.EINVAL))
            {
                throw CreateSyncError(path);
            }
        }
        else if (OperatingSystem.IsMacOS())
        {
            // On macOS, fsync leaves the data in the cache of the drive. .NET uses F_FULLFSYNC instead.
            using SafeFileHandle directory = MacOS.TryOpenDirectory(path);
            RandomAccess.FlushToDisk(directory.IsInvalid ? throw CreateSyncError(path) : directory);
        }
    }

    internal static void RetryWhileInUse(Action change, int maxAttempts)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                change();
                return;
            }
            catch (Exception e) when (attempt < maxAttempts && IsInUse(e))
            {
#pragma warning disable RS0030 // This class is the I/O adapter for files. Its callers block on the disk anyway.
                Thread.Sleep(MoveDelayMilliseconds);
#pragma warning restore RS0030
            }
        }
    }

    private static IOException CreateSyncError(string path)
    {
        int number = Marshal.GetLastPInvokeError();
        return new IOException($"cannot flush directory {path} to disk: {Marshal.GetPInvokeErrorMessage(number)}", number);
    }

    // An open target causes "access denied", and an open source a sharing violation.
    private static bool IsInUse(Exception e) => e is UnauthorizedAccessException or IOException { HResult: SharingViolation };

    [SupportedOSPlatform("windows")]
    private static T CreateRules<T>(InheritanceFlags inheritance)
        where T : FileSystemSecurity, new()
    {
        using var user = WindowsIdentity.GetCurrent();
        SecurityIdentifier[] allowed =
        [
            user.User!,
            new(WellKnownSidType.LocalSystemSid, null),
            new(WellKnownSidType.BuiltinAdministratorsSid, null),
        ];
        var rules = new T();

        // Folders such as C:\ProgramData let all users read what is created in them.
        rules.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        foreach (SecurityIdentifier identity in allowed)
        {
            rules.AddAccessRule(
                new FileSystemAccessRule(
                    identity,
                    FileSystemRights.FullControl,
                    inheritance,
                    PropagationFlags.None,
                    AccessControlType.Allow
                )
            );
        }

        return rules;
    }
}
