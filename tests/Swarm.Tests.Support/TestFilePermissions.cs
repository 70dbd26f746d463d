// SPDX-License-Identifier: Apache-2.0
using System.Security.AccessControl;
using System.Security.Principal;

namespace Swarm.Tests;

/// <summary>Cross-platform file permission checks.</summary>
internal static class TestFilePermissions
{
    /// <summary>
    /// Returns whether a file or directory is accessible only to its owner. On Windows, SYSTEM and Administrators are also allowed.
    /// </summary>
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
