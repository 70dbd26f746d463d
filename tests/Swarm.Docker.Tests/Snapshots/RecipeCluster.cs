// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.EndToEnd.Testing;
using static Swarm.Docker.Tests.Snapshots.LabData;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>
/// The cluster that the recipes speak of: three managers without root, <c>node-0</c> to <c>node-2</c>. One has the database <c>db</c> with
/// the volume <c>rows</c>, and the running workspace <c>dana</c> with the volume <c>home</c>.
/// </summary>
internal sealed class RecipeCluster(SandboxLab lab) : IDisposable
{
    private readonly DocumentedShell _shell = new();

    public static ContainerSandboxBuilder Dana { get; } = Workspace.Container(static c => c.Volume("home", "/home"));

    /// <summary>Gets the hosts that exist. The user works on the first.</summary>
    public ApplicationProcess[] Hosts { get; private set; } = [];

    public SwarmClient Swarm => Hosts[0].Client;

    /// <summary>Gets the directory in which commands run.</summary>
    public string Directory => _shell.Directory;

    public static Task RunAsync(string dataNode, Func<SandboxLab, RecipeCluster, Task> test, int hosts = 3) =>
        SandboxLab.RunAsync(
            async lab =>
            {
                using var cluster = new RecipeCluster(lab);
                await cluster.StartHostsAsync("node", count: hosts);
                await cluster.StartDataAsync(dataNode);
                await test(lab, cluster);
            },
            TestLimits.Hang * 3
        );

    public ApplicationProcess Host(string name) => Hosts.Single(host => host.Name == name);

    public async Task StartHostsAsync(string prefix, Action<ApplicationProcess>? configure = null, int count = 3)
    {
        Hosts = await LabHosts.StartHostsAsync(lab, prefix, isRoot: false, configure: configure, count: count);
        await Postgres.InstallAsync(lab, Hosts);
    }

    /// <summary>Starts another host, which joins as a worker unless it can't see the others.</summary>
    public async Task AddHostAsync(string name, bool isAlone = false)
    {
        ApplicationProcess host = lab.Add(new ApplicationProcess(lab, name, await lab.StartEngineAsync(new() { Name = name })));
        host.Variables["Swarm__Addresses__Listen"] = $"127.0.0.1:{TestPorts.Take()}";
        if (!isAlone)
        {
            ShowPeers(host);
        }

        await host.StartAsync();
        Hosts = [.. Hosts, host];
    }

    /// <summary>Gives a host the cluster's settings, for its next start.</summary>
    public void ShowPeers(ApplicationProcess host)
    {
        Hosts[0].Variables.ToList().ForEach(variable => host.Variables.TryAdd(variable.Key, variable.Value));
        host.Variables["Swarm__Peers"] += $",{host.Variables["Swarm__Addresses__Listen"]}";
    }

    public async Task DestroyAsync(params string[] names)
    {
        foreach (ApplicationProcess host in Array.ConvertAll(names, Host))
        {
            Hosts = [.. Hosts.Except([host])];
            await lab.DestroyAsync(host);
        }
    }

    /// <summary>Runs commands as typed, and answers each question with yes. <c>$STATE</c> is the host's state directory.</summary>
    public Task<ToolResult> TryTypeAsync(string commands, ApplicationProcess? host = null) =>
        _shell.RunAsync(
            $"swarmctl() {{ echo y | bin/swarmctl \"$@\"; }}\n{commands}",
            new Dictionary<string, string>
            {
                ["SWARM_SOCKET"] = (host ?? Hosts[0]).Variables["Swarm__Addresses__ControlSocket"],
                ["STATE"] = (host ?? Hosts[0]).StateDirectory,
            }
        );

    public async Task<string> TypeAsync(string commands, ApplicationProcess? host = null)
    {
        ToolResult result = await TryTypeAsync(commands, host);
        Assert.True(result.ExitCode == 0, $"{commands}\n{result.Output}\n{result.Error}");
        return result.Output;
    }

    /// <summary>Runs the C# example that contains some words.</summary>
    public Task<string> RunCodeAsync(string guide, string words, params (string From, string To)[] replaced)
    {
        string key = lab.PathOf("client");
        AppContext.SetData(key, Swarm);
        (string, string) client = ("swarm = null!", $"swarm = (SwarmClient)AppContext.GetData(\"{key}\")!");
        return DocumentedCode.RunAsync($"docs/guides/{guide}", words, [client, .. replaced]);
    }

    public Task WaitUntilDownAsync(string name) =>
        Eventually.TrueAsync($"{name} is down", async () =>
            (await TryTypeAsync("swarmctl node ls")).Rows.Any(row => row.Contains(name) && row.Contains("DOWN"))
        );

    public Task<string> InsertRowsAsync() => Postgres.InsertAsync(Hosts, 1_000);

    public async Task<Sandbox> FindDanaAsync() => (await Swarm.Sandboxes.FindAsync("dana"))!;

    public async Task WriteFilesAsync(string text) =>
        await (await FindDanaAsync()).ShellAsync($"echo {text} | tee /work/notes >/home/notes");

    /// <summary>Checks both the database and the workspace, and returns the database's node.</summary>
    public async Task<string> VerifyAsync(string rows, string text)
    {
        Assert.Equal($"{text}\n{text}\n", await (await FindDanaAsync()).ShellAsync("cat /work/notes /home/notes"));
        return (await Postgres.VerifyAsync(Hosts, rows)).Name;
    }

    public void Dispose() => _shell.Dispose();

    private async Task StartDataAsync(string node)
    {
        ApplicationProcess[] others = [.. Hosts.Except([Host(node)])];
        await Host(node).Engine.BuildImageAsync();
        await Task.WhenAll(others.Select(host => Swarm.SetAvailabilityAsync(host.Name, NodeSpec.Types.Availability.Pause)));
        await Task.WhenAll(Postgres.StartAsync(Swarm), Swarm.Sandboxes.GetOrCreateAsync("dana", Dana));
        await Task.WhenAll(others.Select(host => Swarm.SetAvailabilityAsync(host.Name, NodeSpec.Types.Availability.Active)));
        await WriteFilesAsync("first");
    }
}
