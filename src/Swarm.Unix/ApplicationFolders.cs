// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Unix.Internal;

/// <summary>Locates an application's state directories. This class is thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApplicationFolders
{
    private const int HashBytes = 4;

    private static readonly string[] TestRunners = ["Microsoft.Testing.Platform", "Microsoft.TestPlatform.CoreUtilities", "xunit.v3.core"];

    /// <summary>Gets whether this process runs from a project's build output or is a test, as opposed to a published application.</summary>
    public static bool IsDevelopmentBuild =>
        IsBuildOutput(AppContext.BaseDirectory)
        || AppDomain.CurrentDomain.GetAssemblies().Any(static assembly => TestRunners.Contains(assembly.GetName().Name));

    /// <summary>Gets the path of an application-specific directory under the user's local application data folder.</summary>
    /// <param name="name">The name of the directory.</param>
    /// <returns>The path, or an empty string if the account has no local application data folder.</returns>
    public static string GetDefault(string name) =>
        GetDefault(
            Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
            AppDomain.CurrentDomain.FriendlyName,
            AppContext.BaseDirectory,
            name
        );

    /// <summary>
    /// Resolves a relative path against the application folder when the working directory is <c>C:\Windows\System32</c>, as it is for a
    /// Windows service. Otherwise, returns the path unchanged.
    /// </summary>
    public static string Resolve(string path) =>
        OperatingSystem.IsWindows()
            ? Resolve(path, Environment.CurrentDirectory, Environment.SystemDirectory, AppContext.BaseDirectory)
            : path;

    // A single-file or native application has no assembly file.
    internal static string? GetProgram()
    {
        string assembly = Path.Combine(AppContext.BaseDirectory, AppDomain.CurrentDomain.FriendlyName + ".dll");
        return File.Exists(assembly) ? assembly : Environment.ProcessPath;
    }

    internal static string Resolve(string path, string current, string system, string application) =>
        path is { Length: > 0 } && current.Equals(system, StringComparison.OrdinalIgnoreCase) ? Path.Combine(application, path) : path;

    // Each source checkout gets separate state. A published application's state path is independent of its location, so it survives
    // redeployment to another folder.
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

    // By default, 'dotnet publish' writes to a folder inside the build output.
    internal static bool IsBuildOutput(string programFolder) =>
        FindCheckout(programFolder) is not null && new DirectoryInfo(programFolder).Name != "publish";

    // The SDK creates bin and obj side by side, in either the project folder or the artifacts folder.
    private static string? FindCheckout(string programFolder)
    {
        for (var folder = new DirectoryInfo(programFolder); folder.Parent is { } parent; folder = parent)
        {
            if (folder.Name == "bin" && Directory.Exists(Path.Combine(parent.FullName, "obj")))
            {
                // Windows editors are inconsistent about drive letter casing.
                return OperatingSystem.IsWindows() ? parent.FullName.ToUpperInvariant() : parent.FullName;
            }
        }

        return null;
    }
}
