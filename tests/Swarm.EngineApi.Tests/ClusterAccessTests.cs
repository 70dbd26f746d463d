// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests;

/// <summary>Tests how the routes call the in-process manager.</summary>
public sealed class ClusterAccessTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private EngineApp App => _cluster.App;

    private Node Stored => App.Node.Manager!.Writer.Committed.Get<Node>(App.Node.NodeId)!;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Changes_WithEachClient_AreNotSerialized()
    {
        // Deserializing would create a different string instance.
        const string Text = "the same object";
        var access = new ClusterAccess(App.Node, TimeProvider.System);
        SwarmClient client = access.GetClient(new EngineRequest(new DefaultHttpContext(), ApiVersions.Newest, maxBodyBytes: 0));
        var annotations = new Annotations { Name = "settings", Labels = { ["text"] = Text } };
        var create = new CreateConfigRequest
        {
            Spec = new ConfigSpec { Annotations = annotations, Data = Google.Protobuf.ByteString.CopyFrom(1) },
        };

        Node node = await client.Nodes.UpdateAsync(App.Node.NodeId, spec => spec.Annotations = annotations, Cancellation);
        CreateConfigResponse created = await access.Control.CreateConfigAsync(create, cancellationToken: Cancellation);

        Assert.Same(Text, node.Spec.Annotations.Labels["text"]);
        Assert.Same(Text, created.Config.Spec.Annotations.Labels["text"]);
    }

    // The leader would store this string as is, but the other managers would parse a replacement character.
    [Theory]
    [InlineData("""{"Labels":{"cut":"a\ud83d"},"Role":"manager","Availability":"active"}""")]
    [InlineData("""{"Labels":{"a\ud83d":"cut"},"Role":"manager","Availability":"active"}""")]
    [InlineData("""{"Name":"a\ud83d","Role":"manager","Availability":"active"}""")]
    public async Task Request_WithHalfOfASurrogatePair_IsRejected(string spec)
    {
        Node before = Stored;

        EngineResponse response = await App.PostAsync(
            FormattableString.Invariant($"/nodes/{before.Id}/update?version={before.Meta.Version.Index}"),
            spec
        );

        Assert.Equal(400, response.Status);
        Assert.Equal(before.Spec, Stored.Spec);
    }
}
