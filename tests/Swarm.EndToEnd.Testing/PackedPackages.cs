// SPDX-License-Identifier: Apache-2.0
using System.IO.Compression;
using System.Net.Sockets;
using Xunit;

namespace Swarm.EndToEnd.Testing;

/// <summary>All packages, created by <c>eng/release/pack.sh</c> from the last build. The script also checks them.</summary>
public sealed class PackedPackages : IAsyncLifetime
{
    /// <summary>The name of the test collection.</summary>
    public const string Name = "packages";

    /// <summary>The web address of the repository in the packages.</summary>
    public const string RepositoryUrl = "https://github.com/example/swarm";

    /// <summary>The version of the packages. NuGet keeps packages by their version. So this version must never be published.</summary>
    public const string Version = "0.0.0-test";

    private Task? _templates;

    /// <summary>Gets environment variables for <c>dotnet</c>. No process of a build remains after its end.</summary>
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

    /// <summary>Gets the directory with the packages.</summary>
    public string Packages => Path.Combine(Home, "packages");

    /// <summary>
    /// Gets environment variables for <c>dotnet</c> in a project that uses the packages. NuGet stores them only in <see cref="Home"/>.
    /// </summary>
    public IReadOnlyDictionary<string, string> ProjectVariables =>
        new Dictionary<string, string>(Variables)
        {
            ["RestorePackagesPath"] = Path.Combine(Home, "cache"),

            // The build of this repository has stored the packages of other projects here.
            ["RestoreFallbackFolders"] = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
                ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages"),
        };

    /// <summary>Gets <see cref="ProjectVariables"/> for a developer with templates of their own. So nothing remains on this machine.</summary>
    public IReadOnlyDictionary<string, string> DeveloperVariables =>
        new Dictionary<string, string>(ProjectVariables)
        {
            ["DOTNET_CLI_HOME"] = Path.Combine(Home, "dotnet"),
            ["DOTNET_SKIP_FIRST_TIME_EXPERIENCE"] = "1",
            ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
            ["DOTNET_NOLOGO"] = "1",
            ["RestoreSources"] = Packages,
        };

    /// <summary>Gets the response of an application, or the error.</summary>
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

    /// <summary>Runs a shell command with <see cref="DeveloperVariables"/>. It must succeed. The argument is <c>$0</c>.</summary>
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

    /// <summary>Reads a text file of a package.</summary>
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
