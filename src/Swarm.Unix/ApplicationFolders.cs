// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Unix.Internal;

/// <summary>Finds the directories in which an application stores its state. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApplicationFolders
{
    private const int HashBytes = 4;

    /// <summary>Gets a directory of this application in the user's folder for local application data.</summary>
    /// <param name="name">The name of the directory.</param>
    /// <returns>The path. Empty if this account has no such folder.</returns>
    public static string GetDefault(string name) =>
        GetDefault(
            Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
            AppDomain.CurrentDomain.FriendlyName,
            AppContext.BaseDirectory,
            name
        );

    /// <summary>
    /// Gets the path that a user means. A Windows service starts in <c>C:\Windows\System32</c>. There, a relative path starts at the folder of
    /// the application. All other paths are not changed.
    /// </summary>
    public static string Resolve(string path) =>
        OperatingSystem.IsWindows()
            ? Resolve(path, Environment.CurrentDirectory, Environment.SystemDirectory, AppContext.BaseDirectory)
            : path;

    internal static string Resolve(string path, string current, string system, string application) =>
        path is { Length: > 0 } && current.Equals(system, StringComparison.OrdinalIgnoreCase) ? Path.Combine(application, path) : path;

    // Each checkout has its own state. A published application must find its state again after it was deployed to another folder.
    internal static string GetDefault(string data, string application, string programFolder, string name)
    {
        if (data.Length == 0)
        {
            return "";
        }

        if (FindCheckout(programFolder) is { } checkout)
        {
            application += "-" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(checkout)), 0, HashBytes);
        }

        return Path.Combine(data, application, name);
    }

    // The SDK creates the folders bin and obj side by side: in the folder of the project, or in the folder artifacts.
    private static string? FindCheckout(string programFolder)
    {
        for (var folder = new DirectoryInfo(programFolder); folder.Parent is { } parent; folder = parent)
        {
            if (folder.Name == "bin" && Directory.Exists(Path.Combine(parent.FullName, "obj")))
            {
                // Editors on Windows do not agree on the case of the drive letter.
                return OperatingSystem.IsWindows() ? parent.FullName.ToUpperInvariant() : parent.FullName;
            }
        }

        return null;
    }
}
