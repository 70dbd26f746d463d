// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Tests;

/// <summary>Locates the repository and its build output, and detects which test prerequisites this machine meets.</summary>
internal static class TestMachine
{
    /// <summary>Requires Linux. This is the only prerequisite allowed for fast tests.</summary>
    public const string Linux = "Linux";

    /// <summary>Requires root, with permission to create namespaces.</summary>
    public const string Root = "root";

    /// <summary>Python, Node, a JVM and other programs that tests run inside sandboxes.</summary>
    public const string SandboxPrograms = "artifacts/tools/programs/debian.tar";

    /// <summary>Yarn, Maven and Node.js, which tests run behind a sandbox's proxy.</summary>
    public const string ProxyClients = "artifacts/tools/proxy-clients/bin/yarn";

    /// <summary>The official TypeScript MCP client.</summary>
    public const string McpClient = "artifacts/tools/mcp/node_modules/@modelcontextprotocol/sdk/package.json";

    /// <summary>A version of the Pebble test CA that offers renewal information, unlike the installed one.</summary>
    public const string CurrentPebble = "artifacts/tools/current-pebble/usr/bin/pebble";

    /// <summary>Requires a kernel with IPVS.</summary>
    public const string Ipvs = "IPVS";

    /// <summary>Requires a Chromium-based browser.</summary>
    public const string Browser = "chromium";

    /// <summary>Requires the current Docker Engine and its plugins, which <c>./test.sh --smoke</c> downloads.</summary>
    public const string CurrentDocker = "a current Docker Engine";

    private const int CapSysAdmin = 21;

    private static readonly string[] Browsers = [Browser, "chromium-browser", "google-chrome", "google-chrome-stable"];

    /// <summary>Gets the folder that contains <c>Swarm.sln</c>.</summary>
    public static string Repository { get; } = FindRepository();

    /// <summary>Gets the path to a project's executable, in the same build configuration as the tests.</summary>
    /// <param name="project">The project name.</param>
    /// <exception cref="FileNotFoundException">The project has not been built.</exception>
    public static string BuiltProgram(string project)
    {
        var configuration = new DirectoryInfo(AppContext.BaseDirectory);
        string program = Path.Combine(configuration.Parent!.Parent!.FullName, project, configuration.Name, project);

        // Look for the assembly, because the executable's name depends on the platform it was built for.
        if (!File.Exists($"{program}.dll"))
        {
            throw new FileNotFoundException(
                $"{project} has not been built. Run 'dotnet build Swarm.sln -c Release', and test with '-c Release'.",
                $"{program}.dll"
            );
        }

        return OperatingSystem.IsWindows() ? $"{program}.exe" : program;
    }

    /// <summary>Returns the path to a program that is installed or was downloaded by <c>./test.sh</c>, or null if it isn't found.</summary>
    public static string? FindProgram(string name)
    {
        string[] names = name == Browser ? Browsers : [name];
        string package = name == "promtool" ? "prometheus" : name;
        string[] folders =
        [
            Path.Combine(Repository, "artifacts", "tools", package, "usr", "bin"),
            Path.Combine(Repository, "artifacts", "tools", package, "usr", "sbin"),
            .. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator),
        ];
        return folders.SelectMany(folder => names.Select(file => Path.Combine(folder, file))).FirstOrDefault(File.Exists);
    }

    /// <summary>Describes the first unmet prerequisite, or returns null if all are met.</summary>
    public static string? FindMissingPrerequisite(IEnumerable<string> needs) =>
        needs.Select(FindMissingPrerequisite).FirstOrDefault(static missing => missing is not null);

    private static string? FindMissingPrerequisite(string need)
    {
        const string Install = "As root, ./test.sh --smoke and --all install what eng/lib/need.sh lists for their suite.";
        switch (need)
        {
            case Linux:
                return OperatingSystem.IsLinux() ? null : "This test needs Linux.";
            case Root:
                return CanCreateNamespaces() ? null : "This test needs root. Use sudo. A container also needs the option --privileged.";
            case Ipvs:
                return File.Exists("/proc/net/ip_vs")
                    ? null
                    : "This test needs a kernel with IPVS. Run it with eng/checks/kernel-tests.sh.";
            case CurrentDocker:
                bool isDownloaded = File.Exists(Path.Combine(Repository, "artifacts", "tools", "docker", "usr", "sbin", "dockerd"));
                return isDownloaded ? null : $"This test needs {need}. {Install}";
            case SandboxPrograms or ProxyClients or McpClient or CurrentPebble:
                return File.Exists(Path.Combine(Repository, need)) ? null : $"This test needs {need}. {Install}";
            case ['/', ..]:
                return Path.Exists(need) ? null : $"This test needs {need}. {Install}";
            default:
                return FindProgram(need) is not null ? null : $"This test needs the program {need}. {Install}";
        }
    }

    private static bool CanCreateNamespaces()
    {
        string capabilities = File.ReadLines("/proc/self/status")
            .First(static line => line.StartsWith("CapEff:", StringComparison.Ordinal));
        ulong bits = ulong.Parse(capabilities["CapEff:".Length..], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        return Environment.IsPrivilegedProcess && (bits & (1UL << CapSysAdmin)) != 0;
    }

    private static string FindRepository()
    {
        string? folder = AppContext.BaseDirectory;
        while (folder is not null && !File.Exists(Path.Combine(folder, "Swarm.sln")))
        {
            folder = Path.GetDirectoryName(folder);
        }

        return folder
            ?? throw new InvalidOperationException(
                $"No folder above {AppContext.BaseDirectory} contains Swarm.sln. Run the tests inside the repository."
            );
    }
}
