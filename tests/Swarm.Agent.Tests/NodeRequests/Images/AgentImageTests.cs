// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Runtime.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Requests;

public sealed class AgentImageTests
{
    [Theory]
    [InlineData("list")]
    [InlineData("load")]
    [InlineData("remove")]
    public void Request_CancellationCallbackThrows_IsLoggedAndTheAgentStopsCleanly(string operation)
    {
        var manager = new FakeManager("a:1") { HasRequests = true };
        var log = new RecordedLog();
        var images = new BuggyImages();
        var world = new AgentWorld(13, manager) { Logger = log };
        world.Executor.Images = images;
        world.Start();
        world.Until(() => manager.Dials is not null, "the node to listen");
        NodeImagesRequest request = operation switch
        {
            "list" => new() { List = new() },
            "load" => new() { Load = true },
            _ => new() { Remove = new() },
        };
        manager.Dials!.Send(new TaskDial { Count = 1 });
        world.Until(() => manager.Execs.Count == 1, "the node to dial");
        manager.Execs[0].Requests.Send(new TaskFrame { Request = new TaskRequest { Images = request } });
        world.Until(() => images.WasCalled, "the call");

        world.Stop(drain: false);

        Assert.Contains("CancellationCallbackThrew", log.Events);
    }

    private sealed class BuggyImages : INodeImages
    {
        public bool WasCalled { get; private set; }

        public Task<IReadOnlyList<NodeImage>> ListAsync(string? name, bool withLayers, CancellationToken cancellationToken) =>
            HangAsync(cancellationToken);

        public Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken) =>
            HangAsync(cancellationToken);

        public Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force, CancellationToken cancellationToken) =>
            HangAsync(cancellationToken);

        private Task<IReadOnlyList<NodeImage>> HangAsync(CancellationToken cancellationToken)
        {
            WasCalled = true;
            cancellationToken.Register(static () => throw new FormatException());
            return new TaskCompletionSource<IReadOnlyList<NodeImage>>().Task;
        }
    }
}
