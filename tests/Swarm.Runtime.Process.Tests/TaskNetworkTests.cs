// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;
using static Swarm.Runtime.Process.Tests.ExecutorFixture;

namespace Swarm.Runtime.Process.Tests;

/// <summary>Tests tasks that run in their own network namespace. Requires root.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root)]
public sealed class TaskNetworkTests : IAsyncLifetime
{
    private readonly ExecutorFixture _fixture = new();
    private readonly string _name = $"swarm-process-test-{Environment.ProcessId}";
    private readonly string _resolvConf = Path.GetTempFileName();

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(_resolvConf, "nameserver 127.0.0.11\n");
        File.SetUnixFileMode(_resolvConf, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        await RunAsync("ip", "netns", "add", _name);
    }

    public async ValueTask DisposeAsync()
    {
        await _fixture.DisposeAsync();
        await RunAsync("ip", "netns", "del", _name);
        File.Delete(_resolvConf);
    }

    [Fact]
    public async Task Start_TaskWithNetworks_RunsInItsNamespace_AlsoAfterARestartOfTheAgent()
    {
        string? host = new FileInfo("/proc/self/ns/net").LinkTarget;
        string resolvConf = await File.ReadAllTextAsync("/etc/resolv.conf");
        string expected = (await RunAsync("ip", "netns", "exec", _name, "readlink", "/proc/self/ns/net")).Trim();
        var networks = new Networks(new TaskNamespace($"/run/netns/{_name}", _resolvConf));
        ProcessSpec spec = Shell(
            "trap 'exit 3' TERM; echo user $(id -u); echo dns $(cat /etc/resolv.conf); echo net $(readlink /proc/$$/ns/net); "
                + "echo 8080 > $SWARM_PORTS_FILE; while :; do sleep 0.01; done"
        );
        spec.User = "nobody";
        ITaskController controller = _fixture.Controller(spec, dependencies: networks);
        await controller.PrepareAsync();
        await controller.StartAsync();

        Assert.Equal(expected, await SaidAsync(controller, "net "));
        Assert.Equal(
            [$"user {UserAccount.Find("nobody").Uid}", "dns nameserver 127.0.0.11", $"net {expected}"],
            await LogsAsync(controller)
        );

        // This process stays on the host network.
        Assert.NotEqual(expected, host);
        Assert.Equal(host, new FileInfo("/proc/self/ns/net").LinkTarget);
        Assert.Equal(resolvConf, await File.ReadAllTextAsync("/etc/resolv.conf"));

        await _fixture.RestartAsync();
        controller = _fixture.Controller(spec, dependencies: networks);
        Assert.Equal(TaskControllerErrorKind.AlreadyStarted, await KindAsync(controller.StartAsync()));
        Assert.Equal(1, networks.Calls);
        await controller.ShutdownAsync();
        Assert.Equal(3, (await ExitAsync(controller)).ExitCode);
    }

    [Fact]
    public async Task Start_NetworkIsNotReady_CanBeRepeated()
    {
        var networks = new Networks(new TaskNamespace("/run/netns/does-not-exist", _resolvConf));
        ITaskController controller = _fixture.Controller(Shell("echo done"), dependencies: networks);
        await controller.PrepareAsync();
        var error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.StartAsync());
        Assert.Contains("cannot enter the network namespace /run/netns/does-not-exist", error.Message, StringComparison.Ordinal);

        networks.Namespace = null;
        Assert.Equal(TaskControllerErrorKind.Temporary, await KindAsync(controller.StartAsync()));

        networks.Namespace = new TaskNamespace($"/run/netns/{_name}", _resolvConf);
        await controller.StartAsync();
        await WaitAsync(controller);
        Assert.Equal(["done"], await LogsAsync(controller));
    }

    [Fact]
    public async Task Start_TaskWithNetworks_HasNeitherNameServicesNorOtherNamespacesOfTheMachine()
    {
        const string Socket = "/run/nscd/socket";
        bool isMissing = !File.Exists(Socket);
        if (isMissing)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Socket)!);
            await File.WriteAllTextAsync(Socket, "machine");
        }

        try
        {
            ITaskController controller = _fixture.Controller(
                Shell($"cat {Socket}; grep /run/netns /proc/self/mountinfo; echo end"),
                dependencies: new Networks(new TaskNamespace($"/run/netns/{_name}", _resolvConf))
            );
            await controller.PrepareAsync();
            await controller.StartAsync();
            await WaitAsync(controller);

            Assert.Equal(["nameserver 127.0.0.11", "end"], await LogsAsync(controller));
        }
        finally
        {
            if (isMissing)
            {
                File.Delete(Socket);
            }
        }
    }

    private static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var process = System.Diagnostics.Process.Start(
            new System.Diagnostics.ProcessStartInfo(program, arguments) { RedirectStandardOutput = true }
        )!;
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode == 0
            ? output
            : throw new InvalidOperationException($"{program} {string.Join(' ', arguments)}: {process.ExitCode}");
    }

    private sealed class Networks(TaskNamespace ready) : ITaskDependencies, ITaskNetworks
    {
        public TaskNamespace? Namespace { get; set; } = ready;

        public int Calls { get; private set; }

        ITaskNetworks ITaskDependencies.Networks => this;

        public Secret? GetSecret(string id) => null;

        public Config? GetConfig(string id) => null;

        public Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default)
        {
            Calls++;
            return Namespace is null
                ? throw new TaskControllerException(TaskControllerErrorKind.Temporary, "the network is not known yet")
                : Task.FromResult<TaskNamespace?>(Namespace);
        }

        public Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(
            ClusterTask task,
            CancellationToken cancellationToken = default
        ) => Task.FromResult<IReadOnlyList<ContainerNetwork>>([]);

        public Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default) => Task.CompletedTask;
    }
}
