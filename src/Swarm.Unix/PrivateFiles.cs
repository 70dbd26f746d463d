// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>
/// Creates and durably replaces owner-only files on Linux, macOS and Windows. On Windows, SYSTEM and Administrators also have access, as
/// root does on Unix, and nothing is inherited from the parent directory. On macOS, files and directories are flushed with
/// <c>F_FULLFSYNC</c>. This class is thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PrivateFiles
{
    private const UnixFileMode ReadAndWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const int SharingViolation = unchecked((int)0x80070020);
    private const int MaxMoveAttempts = 100;
    private const int MoveDelayMilliseconds = 20;

    /// <summary>
    /// Creates a private directory if it does not exist. An existing directory is left unchanged, and missing parents get default
    /// permissions.
    /// </summary>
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

    /// <summary>
    /// Opens an unbuffered file stream. New files are owner-only from the moment they are created; existing files keep their permissions.
    /// </summary>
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

            FileSecurity rules = CreateRules<FileSecurity>(InheritanceFlags.None);
            FileStream file = new FileInfo(path).Create(mode, rights, share, bufferSize: 1, options, rules);
            if (mode == FileMode.Append)
            {
                // Unlike the FileStream constructor, this method stays at the start of the file.
                file.Seek(0, SeekOrigin.End);
            }

            return file;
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

    /// <summary>Restricts access to an existing file or socket to its owner.</summary>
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
    /// Renames a file. On Windows, retries for up to 2 seconds if another process, such as a virus scanner, has either file open.
    /// </summary>
    public static void Move(string from, string to, bool overwrite) =>
        RetryWhileInUse(() => File.Move(from, to, overwrite), OperatingSystem.IsWindows() ? MaxMoveAttempts : 1);

    /// <summary>Flushes directory entries to disk. .NET has no API for this.</summary>
    /// <exception cref="IOException">The directory cannot be opened or flushed. <see cref="Exception.HResult"/> is the error number.</exception>
    public static void SyncDirectory(string path)
    {
        // Windows needs no flush, because NTFS journals directory changes in order with file changes.
        if (OperatingSystem.IsLinux())
        {
            // Ignore EINVAL, which some in-memory and network file systems return because they cannot fsync a directory.
            using SafeFileHandle directory = LibC.TryOpen(path, Linux.O_RDONLY | ArchitectureConstants.Current.O_DIRECTORY);
            if (directory.IsInvalid || (LibC.SyncDirectory(directory) < 0 && Marshal.GetLastPInvokeError() != Linux.EINVAL))
            {
                throw CreateSyncError(path);
            }
        }
        else if (OperatingSystem.IsMacOS())
        {
            // On macOS, fsync does not flush the drive cache. FlushToDisk uses F_FULLFSYNC, which does.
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

    // Windows reports "access denied" if the destination is open, and a sharing violation if the source is.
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

        // Disable inheritance, because folders such as C:\ProgramData grant all users read access.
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
