// SPDX-License-Identifier: Apache-2.0
using System.Security.AccessControl;
using System.Security.Principal;

namespace Swarm.Tests;

/// <summary>Reads who may use a file, on each operating system.</summary>
internal static class FileRights
{
    /// <summary>Gets whether only the owner may read and write a file or a directory. On Windows, the system and the administrators may, too.</summary>
    public static bool IsPrivate(string path)
    {
        bool isDirectory = Directory.Exists(path);
        if (!OperatingSystem.IsWindows())
        {
            UnixFileMode enter = isDirectory ? UnixFileMode.UserExecute : UnixFileMode.None;
            return File.GetUnixFileMode(path) == (UnixFileMode.UserRead | UnixFileMode.UserWrite | enter);
        }

        using var user = WindowsIdentity.GetCurrent();
        string[] allowed = [user.User!.Value, "S-1-5-18", "S-1-5-32-544"];
        FileSystemSecurity security = isDirectory ? new DirectoryInfo(path).GetAccessControl() : new FileInfo(path).GetAccessControl();
        foreach (FileSystemAccessRule rule in security.GetAccessRules(true, true, typeof(SecurityIdentifier)))
        {
            if (!allowed.Contains(rule.IdentityReference.Value))
            {
                return false;
            }
        }

        return true;
    }
}
