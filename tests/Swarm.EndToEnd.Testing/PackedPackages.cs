// SPDX-License-Identifier: Apache-2.0
using System.IO.Compression;
using System.Net.Sockets;
using Xunit;

namespace Swarm.EndToEnd.Testing;

/// <summary>A fixture that runs <c>eng/release/pack.sh</c> to create and validate all NuGet packages from the latest build.</summary>
public sealed class PackedPackages : IAsyncLifetime
{
    /// <summary>The name of the test collection.</summary>
    public const string Name = "packages";

    /// <summary>The repository URL embedded in the packages.</summary>
    public const string RepositoryUrl = "https://github.com/example/swarm";

    /// <summary>The package version. It must never be published, because NuGet caches packages by version.</summary>
    public const string Version = "0.0.0-test";

    private Task? _templates;

    /// <summary>Gets the environment variables for <c>dotnet</c>. Build servers are disabled so that no process outlives a build.</summary>
    public static IReadOnlyDictionary<string, string> Variables { get; } =
        new Dictionary<string, string>
        {
            ["MSBUILDDISABLENODEREUSE"] = "1",
            ["UseSharedCompilation"] = "false",
            ["MinVerVersionOverride"] = Version,
            ["RepositoryUrl"] = RepositoryUrl,
        };

    /// <summary>Gets a temporary directory, which is deleted after the tests.</summary>
    public string Home { get; } = Directory.CreateTempSubdirectory("swarm-packages-").FullName;

    /// <summary>Gets the package output directory.</summary>
    public string Packages => Path.Combine(Home, "packages");

    /// <summary>
    /// Gets the <c>dotnet</c> environment variables for a project that consumes the packages. They keep the NuGet cache under
    /// <see cref="Home"/>.
    /// </summary>
    public IReadOnlyDictionary<string, string> ProjectVariables =>
        new Dictionary<string, string>(Variables)
        {
            ["RestorePackagesPath"] = Path.Combine(Home, "cache"),

            // Reuse the third-party packages that were restored when this repository was built.
            ["RestoreFallbackFolders"] = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
                ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages"),
        };

    /// <summary>
    /// Gets <see cref="ProjectVariables"/> plus an isolated CLI home directory, so that installing templates leaves nothing behind.
    /// </summary>
    public IReadOnlyDictionary<string, string> DeveloperVariables =>
        new Dictionary<string, string>(ProjectVariables)
        {
            ["DOTNET_CLI_HOME"] = Path.Combine(Home, "dotnet"),
            ["DOTNET_SKIP_FIRST_TIME_EXPERIENCE"] = "1",
            ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
            ["DOTNET_NOLOGO"] = "1",
            ["RestoreSources"] = Packages,
        };

    /// <summary>Gets the response body, or the error message if the request fails.</summary>
    public static async Task<string> GetAsync(HttpClient http, string url)
    {
        try
        {
            return await http.GetStringAsync(new Uri(url));
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// Runs a shell command with <see cref="DeveloperVariables"/> and throws if it fails. The argument is passed as <c>$0</c>.
    /// </summary>
    public async Task<ToolResult> RunAsync(string command, string argument) =>
        (await Tool.RunLongProgramAsync("bash", DeveloperVariables, "-c", command, argument)).Succeeded();

    /// <summary>Creates an application from the template, and returns its folder.</summary>
    public async Task<string> CreateApplicationAsync(string name, string options = "")
    {
        string app = Path.Combine(Home, name);
        await (_templates ??= RunAsync("dotnet new install \"$0\"", PathOf("Swarm.Templates")));
        await RunAsync($"mkdir \"$0\" && cd \"$0\" && dotnet new swarm-app {options}", app);
        return app;
    }

    /// <summary>Gets the path of a package.</summary>
    public string PathOf(string package) => Path.Combine(Packages, $"{package}.{Version}.nupkg");

    /// <summary>Reads a text file from a package.</summary>
    public static string Read(string packagePath, string file)
    {
        using ZipArchive package = ZipFile.OpenRead(packagePath);
        using var reader = new StreamReader(package.GetEntry(file)!.Open());
        return reader.ReadToEnd();
    }

    public async ValueTask InitializeAsync() =>
        (
            await Tool.RunLongProgramAsync(Path.Combine(Tool.Root, "eng", "release", "pack.sh"), Variables, "--no-build", Packages)
        ).Succeeded();

    public ValueTask DisposeAsync()
    {
        Directory.Delete(Home, recursive: true);
        return ValueTask.CompletedTask;
    }
}
