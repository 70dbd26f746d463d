// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent.Assignments;
using Swarm.Agent.Layers;
using Swarm.Agent.Requests;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Testing;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>A simulated node with a fake engine, whose leader is the test.</summary>
#pragma warning disable CA1001 // The store and the engine are in memory.
internal sealed class DataNode
{
    public const string Image = "localhost/lab";

    private static readonly CancellationToken None = CancellationToken.None;

    private readonly SimulationLoop _loop = new(7);
    private readonly InMemoryTaskStateStore _store = new();
    private readonly FakeContainerExecutor _executor;
    private SimulatedHost? _host;
    private Mailbox _mailbox = null!;
    private TaskSet _tasks = null!;
    private DataRequests _data = null!;

    public DataNode()
    {
        SimulatedHost machine = _loop.AddHost("engine");
        Engine = new FakeContainerEngine(machine, machine.Time);
        _executor = new FakeContainerExecutor(Engine, [new FakeImage(Image, RunProgramAsync)]);
        Restart();
    }

    public FakeContainerEngine Engine { get; }

    public InMemoryLayerDisk Disk => _store.Layers;

    public int Commands { get; private set; }

    public static Layer NewLayer(string id) => new() { Id = id, Key = ByteString.CopyFrom(SHA256.HashData(Encoding.UTF8.GetBytes(id))) };

    public static Layer WithKey(Layer stored)
    {
        Layer layer = stored.Clone();
        layer.Key = NewLayer(stored.Id).Key;
        return layer;
    }

    public static byte[] RandomBytes(int length)
    {
        byte[] bytes = new byte[length];
        new SeededRandom((ulong)length).NextBytes(bytes);
        return bytes;
    }

    public static NodeDataRequest Capture(FileSet files, string id, params Layer[] chain) =>
        new()
        {
            Capture = new()
            {
                Files = files,
                Layer = NewLayer(id),
                Journal = NewLayer($"{id}-journal"),
                Since = chain.Length > 0 ? WithKey(chain[^1]) : null,
                BaseIds = { chain.Select(static layer => layer.Id) },
                AllowsRunning = true,
            },
        };

    public static NodeDataRequest Restore(FileSet files, Layer[] chain, Layer? journal = null) =>
        new()
        {
            Restore = new()
            {
                Files = files,
                Layers = { chain.Select(WithKey) },
                Journal = journal is null ? null : WithKey(journal),
                Creator = "restorer",
            },
        };

    public static async Task<NodeDataResult> ReadResultAsync(TaskChannel channel) =>
        NodeDataResult.Parser.ParseFrom(await ReadDataAsync(channel));

    public void Restart()
    {
        _host?.Crash();
        _host = _loop.AddHost($"agent-{_loop.Steps}");
        _mailbox = _host.Create("agent");
        SwarmAgentOptions options = Samples.Options();
        var writer = new StateWriter(_store, _mailbox, options.RetryDelay, NullLogger.Instance);
        var dependencies = new NodeDependencies(ITaskNetworks.None, static _ => "");
        MonitoredExecutor[] executors = [new(_executor, _host.Time, NullLogger.Instance)];
        _tasks = new TaskSet(
            options,
            executors,
            dependencies,
            writer,
            _mailbox,
            new ExecutorMailboxes(options, _host),
            NullLogger.Instance
        );
        _data = new DataRequests(
            _executor,
            Disk,
            _tasks,
            new GrpcTransport().CreateConnector(RpcTrust.Unverified),
            _mailbox,
            _host.Create,
            NullLogger.Instance
        );
        _data.Start();
        Await(
            _mailbox.RunAsync(async () =>
            {
                _tasks.Restore(await _store.LoadAsync(None));
                _tasks.DependenciesReceived();
                return true;
            })
        );
    }

    /// <summary>Assigns a workspace's task, and lets some time pass.</summary>
    public void Assign(string id, TaskState desired, string? resumes = null, double seconds = 1)
    {
        ClusterTask task = Samples.Task(id, desired, serviceId: "");
        task.Spec.Container = new ContainerSpec { Image = Image };
        task.ServiceAnnotations = new()
        {
            Labels = { [TaskSettings.SuspendableLabel.Name] = "true", [TaskSettings.SavedLabel.Name] = "true" },
        };
        if (resumes is not null)
        {
            task.ServiceAnnotations.Labels[TaskSettings.ResumesLabel] = resumes;
        }

        _mailbox.Post(() => _tasks.Put(task));
        RunFor(seconds);
    }

    public void Remove(string id)
    {
        _mailbox.Post(() => _tasks.Unassign(id, isExplicit: true));
        RunFor(1);
    }

    /// <summary>Makes each read of up to 256 KiB take this long.</summary>
    public void SlowDown(TimeSpan read) => Disk.OnRead = () => _host!.BlockMailbox(read);

    /// <summary>Sends a request, and returns the longest time between its frames. A write gets the rest of some bytes.</summary>
    public Task<TimeSpan> BeginTimed(NodeDataRequest request, byte[]? bytes = null) => Begin(request, async channel =>
        {
            TimeSpan longest = TimeSpan.Zero;
            for (bool hasEnded = false; !hasEnded; )
            {
                DateTimeOffset since = _loop.Now;
                TaskFrame frame = (await channel.ReadAsync(None))!;
                longest = _loop.Now - since > longest ? _loop.Now - since : longest;
                hasEnded = frame.End;
                if (bytes is not null)
                {
                    await channel.SendDataAsync(bytes.AsMemory((int)frame.ProcessedBytes), None);
                    await channel.SendAsync(new TaskFrame { End = true }, None);
                    bytes = null;
                }
            }

            return longest;
        });

    public void RunFor(double seconds) => _loop.RunFor(TimeSpan.FromSeconds(seconds));

    public ClusterTaskStatus StatusOf(string id) => _store.Tasks.Single(stored => stored.Task.Id == id).Status!;

    public IDictionary<string, byte[]> FilesOf(string id) => Engine.Find(id)!.FileSystem.Contents;

    /// <summary>Creates a volume with one file of random bytes.</summary>
    public FileSet CreateVolume(string name, int bytes, string creator = "user")
    {
        Engine.Volumes.Create(name, creator, []);
        Engine.Volumes.Find(name)!.Files.Contents["/rows"] = RandomBytes(bytes);
        return new FileSet { Volume = name };
    }

    public Task<T> Begin<T>(NodeDataRequest request, Func<TaskChannel, Task<T>> talk) =>
        _mailbox.RunAsync(async () =>
        {
            await using TaskChannel channel = await DirectWire.OpenAsync(new() { Data = request }, _mailbox, _data.ServeAsync);
            return await talk(channel);
        });

    public Task<NodeDataResult> Begin(NodeDataRequest request) => Begin(request, ReadResultAsync);

    public T Await<T>(Task<T> pending)
    {
        T result = default!;
        _loop.Run(_mailbox, async () => result = await pending, TimeSpan.FromMinutes(1));
        return result;
    }

    public NodeDataResult Ask(NodeDataRequest request) => Await(Begin(request));

    public SwarmException Fail(NodeDataRequest request) => Assert.Throws<SwarmException>(() => Ask(request));

    public byte[] Read(Layer layer, long offset = 0) =>
        Await(
            Begin(
                new()
                {
                    Read = new() { Layer = layer, Offset = offset },
                },
                ReadDataAsync
            )
        );

    /// <summary>Sends what the node lacks of some bytes. If they are incomplete, the stream breaks after them.</summary>
    public (long Offset, Layer? Layer) Write(Layer layer, byte[] bytes, bool isComplete = true, long maxBytes = 0) =>
        Await(
            Begin(
                new()
                {
                    Write = new() { Layer = layer, MaxBytes = maxBytes },
                },
                async channel =>
                {
                    long offset = (await channel.ReadAsync(None))!.ProcessedBytes;
                    await channel.SendDataAsync(bytes.AsMemory((int)offset), None);
                    if (!isComplete)
                    {
                        await Task.Delay(TimeSpan.FromSeconds(1), _mailbox.Time, None);
                        return (offset, null);
                    }

                    await channel.SendAsync(new TaskFrame { End = true }, None);
                    return (offset, (Layer?)(await ReadResultAsync(channel)).Layer);
                }
            )
        );

    /// <summary>Runs a command unless its ID exists, and returns its output and result. "hang" is not awaited.</summary>
    public (byte[] Output, TaskExit? Exit) Execute(string taskId, string id, string program) =>
        Await(
            _mailbox.RunAsync(async () =>
            {
                var start = new CommandStart
                {
                    Id = id,
                    Program = new() { Command = { program } },
                    Timeout = new Duration { Seconds = 3600 },
                    MaxOutputBytes = 1 << 20,
                    Follow = program != "hang",
                };
                await using TaskChannel channel = await DirectWire.OpenAsync(new() { StartCommand = start }, _mailbox, (node, closed) =>
                    TaskHandlers.ServeAsync(_tasks.Find(taskId)!, node, NullLogger.Instance, closed)
                );
                List<byte> output = [];
                TaskExit? exit = null;
                while (await channel.ReadAsync(None) is { } frame)
                {
                    output.AddRange(frame.Data.Span);
                    exit = frame.Exit ?? frame.Command?.Exit;
                }

                return (output.ToArray(), exit);
            })
        );

    private static async Task<byte[]> ReadDataAsync(TaskChannel channel)
    {
        List<byte> data = [];
        while (await channel.ReadAsync(None) is { End: false } frame)
        {
            data.AddRange(frame.Data.Span);
        }

        return [.. data];
    }

    // A command prints as many random bytes as its name says.
    private Task<int> RunProgramAsync(FakeProcess process)
    {
        Commands += process.Command.Count;
        if (process.Command is [] or ["hang"])
        {
            return process.RunUntilKilledAsync();
        }

        process.Write(RandomBytes(int.Parse(process.Command[0], System.Globalization.CultureInfo.InvariantCulture)));
        return Task.FromResult(3);
    }
}
