// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Hosting.Tests;

/// <summary>Tests image uploads to three managers and a worker, none of which has a task.</summary>
public sealed class ImageUploadTests : IDisposable
{
    private const int ArchiveBytes = 2 << 20;

    private readonly ClaimWorld _world = new();
    private readonly List<SlowImages> _executors = [];

    public ImageUploadTests()
    {
        _world.Application = node =>
            node.UseExecutor(_ =>
            {
                _executors.Add(new SlowImages());
                return _executors[^1];
            });
        _world.Start(hosts: 4);
    }

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Load_LeaderChangesInTheMiddle_Continues(bool callsLeader)
    {
        SimulatedMachine leader = _world.Leader;
        int host = (_world.Machines.IndexOf(leader) + (callsLeader ? 0 : 1)) % 3;
        Task<List<NodeImagesResult>> load = BeginLoad(host);

        leader.Node.Manager!.Consensus.StepDown();
        _world.RunFor(20);
        Assert.False(leader.Node.Manager.Writer.IsLeading);
        Assert.False(load.IsCompleted);
        _executors.ForEach(static executor => executor.Resume.SetResult());

        Assert.Equal(["", "", "", ""], _world.Await(load).Select(static result => result.Error));
        Assert.All(_executors, static executor => Assert.Equal((1, ArchiveBytes), (executor.Loads, executor.ReceivedBytes)));
    }

    [Fact]
    public void Load_LeaderCrashesInTheMiddle_FailsOnlyOnItsNode()
    {
        SimulatedMachine leader = _world.Leader;
        string leaderId = leader.Node.NodeId!;
        int index = _world.Machines.IndexOf(leader);
        Task<List<NodeImagesResult>> load = BeginLoad((index + 1) % 3, [.. _world.Machines.Take(3).Select(static m => m.Node.NodeId!)]);

        _world.Kill(leader);
        _world.RunFor(20);
        _executors.ForEach(static executor => executor.Resume.SetResult());

        Assert.Equal(leaderId, Assert.Single(_world.Await(load), static result => result.Error.Length > 0).NodeId);
        Assert.Equal(2, _executors.Count(static executor => executor is { Loads: 1, ReceivedBytes: ArchiveBytes }));
    }

    [Fact]
    public void Load_StartsDuringAnElection_WaitsForTheLeader()
    {
        SimulatedMachine leader = _world.Leader;
        string[] others = [.. _world.Machines.Where(m => m != leader).Select(static m => m.Node.NodeId!)];
        int host = (_world.Machines.IndexOf(leader) + 1) % 3;
        _world.Kill(leader, silently: true);

        Task<List<NodeImagesResult>> load = BeginLoad(host, others);
        _executors.ForEach(static executor => executor.Resume.SetResult());

        Assert.Equal(["", "", ""], _world.Await(load).Select(static result => result.Error));
    }

    private Task<List<NodeImagesResult>> BeginLoad(int host, string[]? nodeIds = null)
    {
        Task<List<NodeImagesResult>> load = _world.Begin(host, async c =>
        {
            List<NodeImagesResult> results = [];
            await foreach (NodeImagesResult result in c.Node.Client.Images.LoadAsync(new MemoryStream(new byte[ArchiveBytes]), nodeIds))
            {
                results.Add(result);
            }

            return results;
        });
        _world.Until(() => load.IsCompleted || _executors.Sum(static executor => executor.Loads) == (nodeIds?.Length ?? 4));
        return load;
    }

    /// <summary>Reads nothing until the test resumes it, so that most of the archive is still in transit.</summary>
    private sealed class SlowImages() : ExecutorBase(RuntimePlugins.Docker), INodeImages
    {
        public override INodeImages Images => this;

        public TaskCompletionSource Resume { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Loads { get; private set; }

        public int ReceivedBytes { get; private set; }

        public async Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken)
        {
            Loads++;
            await Resume.Task;
            Memory<byte> buffer = new byte[64 * 1024];
            while (await archive.ReadAsync(buffer, cancellationToken) is > 0 and int count)
            {
                ReceivedBytes += count;
            }

            // HttpClient disposes the content that it sends.
            await archive.DisposeAsync();
            return [];
        }

        public Task<IReadOnlyList<NodeImage>> ListAsync(string? name, bool withLayers, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
            Task.CompletedTask;

        protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
            throw new NotSupportedException();
    }
}
