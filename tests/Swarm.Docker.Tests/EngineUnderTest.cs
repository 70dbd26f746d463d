// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging.Testing;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Docker;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>A private engine with an executor, and a client that represents other programs on the machine.</summary>
internal sealed class EngineUnderTest : IAsyncDisposable
{
    public const string NodeId = "node1";

    private readonly bool _isShared;

    private EngineUnderTest(PrivateEngine engine, bool isShared)
    {
        _isShared = isShared;
        Engine = engine;
        Others = new DockerClientBuilder().WithEndpoint(engine.Endpoint).Build();
        Executor = NewExecutor();
    }

    public PrivateEngine Engine { get; }

    public DockerClient Others { get; }

    public DockerExecutor Executor { get; private set; }

    public FakeLogger<DockerExecutor> Log { get; } = new();

    /// <summary>Gets or sets the boot ID that the next executor sees, or null for the real one.</summary>
    public string? BootId { get; set; }

    /// <summary>Gets or sets a change to the next executor's options.</summary>
    public Action<DockerExecutorOptions>? Configure { get; set; }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<EngineUnderTest> StartAsync(PrivateEngineOptions? options = null) =>
        await MakeAsync(await PrivateEngine.StartAsync(options, Cancel), isShared: false);

    /// <summary>Uses an engine that several tests share sequentially. It must have no containers before and after each test.</summary>
    public static Task<EngineUnderTest> OnAsync(PrivateEngine engine) => MakeAsync(engine, isShared: true);

    /// <summary>Creates a new executor, to simulate a node restart.</summary>
    public async Task RestartExecutorAsync()
    {
        await Executor.DisposeAsync();
        Executor = NewExecutor();
        await Executor.ConfigureAsync(new Node { Id = NodeId }, Cancel);
    }

    public static ClusterTask TaskOf(string id, Action<Api.ContainerSpec>? change = null)
    {
        var container = new Api.ContainerSpec { Image = PrivateEngine.Image };
        change?.Invoke(container);
        return new ClusterTask
        {
            Id = id,
            NodeId = NodeId,
            ServiceId = "service1",
            Slot = 1,
            ServiceAnnotations = new Api.Annotations { Name = "web" },
            Spec = new Api.TaskSpec { Container = container },
        };
    }

    public ITaskController Controller(ClusterTask task) => Executor.CreateController(task, ITaskDependencies.None);

    public async Task<ITaskController> RunAsync(ClusterTask task)
    {
        ITaskController controller = Controller(task);
        await controller.PrepareAsync(Cancel);
        await controller.StartAsync(Cancel);
        return controller;
    }

    /// <summary>Gets the IDs of all containers on the engine, including exited ones.</summary>
    public async Task<string[]> ContainersAsync() =>
        [.. (await Others.Containers.ListContainersAsync(new ContainersListParameters { All = true }, Cancel)).Select(c => c.ID)];

    public async Task<ContainerInspectResponse> InspectAsync(string id) => await Others.Containers.InspectContainerAsync(id, Cancel);

    public async Task<State> StateAsync(string id) => Assert.IsType<State>((await InspectAsync(id)).State);

    public async ValueTask DisposeAsync()
    {
        await Executor.DisposeAsync();
        if (_isShared)
        {
            foreach (string container in await ContainersAsync())
            {
                await Others.Containers.RemoveContainerAsync(
                    container,
                    new ContainerRemoveParameters { Force = true },
                    CancellationToken.None
                );
            }
        }

        Others.Dispose();
        if (!_isShared)
        {
            await Engine.DisposeAsync();
        }
    }

    private static async Task<EngineUnderTest> MakeAsync(PrivateEngine engine, bool isShared)
    {
        var made = new EngineUnderTest(engine, isShared);
        await made.Executor.ConfigureAsync(new Node { Id = NodeId }, Cancel);
        return made;
    }

    private DockerExecutor NewExecutor()
    {
        var options = new DockerExecutorOptions
        {
            Endpoint = Engine.Endpoint,
            BootId = BootId,
            ReconnectDelay = TimeSpan.FromMilliseconds(50),
            CallTimeout = TestLimits.Hang,
            SecretsDirectory = Path.Combine(Engine.Root, "secrets"),
        };
        Configure?.Invoke(options);
        return new(options, logger: Log);
    }
}
