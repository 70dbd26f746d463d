// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Install.Tests;

namespace Swarm.Packages.Tests;

/// <summary>Runs the commands in a new application's README, with its files unmodified.</summary>
[Collection(PackedPackages.Name)]
public sealed class TemplateDeploymentTests(PackedPackages packages)
{
    [Fact]
    [Needs(TestMachine.Root, "micromamba", "/sys/fs/cgroup/memory")]
    public async Task Kubernetes_KeepsAWaitingJobThroughANewSecret_AndTheImageHasSwarmctl()
    {
        string app = await CreateImageAsync("My.Shop");
        await using KubernetesLab lab = await KubernetesLab.StartAsync();
        (await lab.ControlAsync("load", Path.Combine(app, "image.tar"))).Succeeded();

        await lab.RunAsync($"cd '{app}'\n{ReadCommands(app, "Run it in Kubernetes")}");
        Uri service = await lab.GetServiceAsync("my-shop");
        await lab.RunAsync($"curl --noproxy '*' --fail --silent --retry 30 --retry-all-errors --request POST {service}orders/7");
        string page = Path.Combine(Tool.Root, "docs", "guides", "kubernetes.md");
        await lab.RunAsync(ReadSection(page, "Change the secret").Replace("my-app", "my-shop", StringComparison.Ordinal));
        string nodes = await lab.RunAsync(ReadSection(page, "Look at the cluster").Replace("my-app", "my-shop", StringComparison.Ordinal));
        Assert.Contains("READY", nodes, StringComparison.Ordinal);

        const string Swarmctl = "kubectl exec service/my-shop -- dotnet swarmctl/swarmctl.dll";
        Assert.Contains("reminder-7", await lab.RunAsync($"{Swarmctl} work ps sendreminder"), StringComparison.Ordinal);
        ToolResult recovery = await lab.ControlAsync("run", "bash", "-c", $"{Swarmctl} cluster recover");
        Assert.Contains("does not need recovery", recovery.Error, StringComparison.Ordinal);
    }

    [Fact]
    [Needs(TestMachine.Root, "dockerd", TestMachine.CurrentDocker)]
    public async Task Compose_KeepsAWaitingJobWhenAllContainersAreReplaced_AndStopsOneDuringItsStart()
    {
        string app = await CreateImageAsync("Composed");
        await using DockerMachines machines = await DockerMachines.StartAsync(1, app);
        const string Ready =
            "for port in 5001 5002 5003; do curl --fail --silent --retry 200 --retry-delay 1 --retry-all-errors localhost:$port/health/ready; done";

        ToolResult result = await machines.RunAsync(
            "node-1",
            $"""
            set -o pipefail
            mkdir -p ~/.docker && ln -s '{Tool.Root}/artifacts/tools/docker/usr/libexec/docker/cli-plugins' ~/.docker/cli-plugins
            docker load --input image.tar
            {ReadCommands(app, "Run it with Docker Compose")}
            {Ready}
            curl --fail --silent --request POST localhost:5001/orders/7
            docker compose up --detach --force-recreate
            {Ready}
            docker compose exec app-2 dotnet swarmctl/swarmctl.dll work ps sendreminder | sed 's/^/stored: /'
            docker compose stop app-1
            docker compose run --detach --name starting --env DOTNET_DefaultDiagnosticPortSuspend=1 app-1
            until docker logs starting 2>&1 | grep 'configured to pause during startup'; do sleep 1; done
            docker stop starting
            echo "exit code: $(docker wait starting)"
            """
        );

        Assert.Matches("stored: .*reminder-7", result.Succeeded().Output);

        // The runtime was waiting for a profiler before Main. SIGTERM gives exit code 143, whereas a kill after the grace period gives 137.
        Assert.Contains("exit code: 143", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Aspire_StartsTheApplicationThreeTimes_AsOneCluster()
    {
        string app = await packages.CreateApplicationAsync("Aspired", "--aspire");
        string run = ReadCommands(app, "Run it three times with Aspire").Trim();
        string tools = Path.Combine(packages.Home, "aspire-tool");
        string prefix = $"cd \"$0\" && export PATH={tools}:$PATH ASPIRE_HOME={tools}/home ASPIRE_CLI_TELEMETRY_OPTOUT=true";
        string install = ReadCommands(app, "Install the Aspire CLI")
            .Trim()
            .Replace("--global", $"--tool-path {tools}", StringComparison.Ordinal);

        // Building this repository doesn't cache the packages that an AppHost needs.
        await packages.RunAsync(
            $"{prefix} && {install} && RestoreAdditionalProjectSources=$RestoreSources RestoreSources= dotnet build",
            app
        );
        await using NodeProcess appHost = NodeProcess.StartProgram(
            "bash",
            packages.DeveloperVariables,
            "-c",
            $"{prefix} && exec {run} --no-build",
            app
        );
        using var http = new HttpClient();

        await Eventually.TrueAsync(
            "three hosts are healthy, and each runs a copy",
            async () =>
                FindHosts(app) is { Length: 3 } hosts
                && (await Task.WhenAll(hosts.Select(host => PackedPackages.GetAsync(http, $"{host}/health")))).All(static h =>
                    h == "Healthy"
                )
                && Regex
                    .Matches(await PackedPackages.GetAsync(http, hosts[0]), @"is Running on node (\w+)")
                    .DistinctBy(static m => m.Value)
                    .Count() == 3,
            () => Task.FromResult(appHost.Output)
        );

        await appHost.StopAsync();
        await Eventually.TrueAsync(() => FindHosts(app).Length == 0);
    }

    private static string ReadCommands(string app, string section) => ReadSection(Path.Combine(app, "README.md"), section);

    private static string ReadSection(string page, string section) =>
        File.ReadAllText(page).Split($"## {section}\n")[1].Split("```sh\n")[1].Split("```")[0];

    // Aspire picks the ports, and only shows them in its dashboard.
    private static string[] FindHosts(string app) =>
        [
            .. Directory
                .GetDirectories("/proc")
                .Where(process => ReadProcess(process, "cmdline").StartsWith(app, StringComparison.Ordinal))
                .Select(static process => ReadProcess(process, "environ"))
                .Where(static variables => variables.Contains("Swarm__Peers=", StringComparison.Ordinal))
                .Select(static variables => Regex.Match(variables, "ASPNETCORE_URLS=([^\0]+)").Groups[1].Value),
        ];

    private static string ReadProcess(string process, string file)
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, file));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    // This differs from the README in two ways only: the base image isn't Microsoft's, and the output is a file.
    private async Task<string> CreateImageAsync(string name)
    {
        string app = await packages.CreateApplicationAsync(name);
        await using BaseImageRegistry registry = await BaseImageRegistry.StartAsync(withRuntime: true);
        await packages.RunAsync(
            $"cd \"$0\" && export ContainerBaseImage={registry.Image} ContainerArchiveOutputPath=$PWD/image.tar && {ReadCommands(app, "Create the container image")}",
            app
        );
        return app;
    }
}
