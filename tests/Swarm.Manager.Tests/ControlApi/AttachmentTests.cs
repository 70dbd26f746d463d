// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests how nodes attach standalone containers to networks.</summary>
public sealed class AttachmentTests
{
    [Theory]
    [InlineData("n1")]
    [InlineData("back")]
    public async Task AttachNetwork_ByIdOrName_CreatesATaskOnTheCallersNode(string target)
    {
        using ControlHarness harness = await StartAsync();

        string id = await AttachAsync(
            harness,
            new NetworkAttachmentConfig
            {
                Target = target,
                Addresses = { "10.5.0.9" },
                Aliases = { "db" },
            }
        );

        ClusterTask task = harness.State.Get<ClusterTask>(id)!;
        Assert.Equal(("node", "", TaskState.New, TaskState.Running), (task.NodeId, task.ServiceId, task.Status.State, task.DesiredState));
        Assert.Equal("c1", task.Spec.Attachment.ContainerId);
        NetworkAttachmentConfig network = Assert.Single(task.Spec.Networks);
        Assert.Equal(("n1", "10.5.0.9", "db"), (network.Target, network.Addresses[0], network.Aliases[0]));
    }

    [Theory]
    [InlineData("", "", SwarmErrorCode.InvalidArgument, "network must be provided")]
    [InlineData("gone", "", SwarmErrorCode.NotFound, "network gone not found")]
    [InlineData("closed", "", SwarmErrorCode.PermissionDenied, "network closed not manually attachable")]
    [InlineData("back", "db", SwarmErrorCode.InvalidArgument, "'db' is not an IP address")]
    [InlineData("back", "10.6.0.1", SwarmErrorCode.InvalidArgument, "address 10.6.0.1 is not in a subnet of network back: 10.5.0.0/24")]
    public async Task AttachNetwork_BadRequest_IsRejected(string target, string address, SwarmErrorCode code, string message)
    {
        using ControlHarness harness = await StartAsync();
        await harness.PutAsync(
            new Network
            {
                Id = "n2",
                Spec = new NetworkSpec { Annotations = new Annotations { Name = "closed" } },
            }
        );
        var config = new NetworkAttachmentConfig { Target = target, Addresses = { address.Length == 0 ? [] : (string[])[address] } };

        var error = await Assert.ThrowsAsync<SwarmException>(() => AttachAsync(harness, config));

        Assert.Equal((code, message), (error.Code, error.Message));
        Assert.Equal(0, harness.State.Count<ClusterTask>());
    }

    [Fact]
    public async Task AttachNetwork_OfAnUnknownNode_IsRejected()
    {
        using ControlHarness harness = await StartAsync();

        var error = await Assert.ThrowsAsync<SwarmException>(() => AttachAsync(harness, Back(), node: "removed"));

        Assert.Equal((SwarmErrorCode.NotFound, "node removed not found"), (error.Code, error.Message));
    }

    [Fact]
    public async Task AttachNetwork_MoreThanTheMaximum_IsRejectedUntilAnAttachmentEnds()
    {
        using ControlHarness harness = await StartAsync();
        string first = await AttachAsync(harness, Back());
        await AttachAsync(harness, Back());

        var error = await Assert.ThrowsAsync<SwarmException>(() => AttachAsync(harness, Back()));
        Assert.Equal(SwarmErrorCode.ResourceExhausted, error.Code);
        Assert.Contains("has reached the limit of 2 containers", error.Message, StringComparison.Ordinal);

        // The container has exited, but its node did not detach it.
        await harness.Writer.SubmitAsync(
            "end",
            tx => tx.Update(tx.Get<ClusterTask>(first)!.WithStatus(new ClusterTaskStatus { State = TaskState.Complete })),
            TestContext.Current.CancellationToken
        );
        await AttachAsync(harness, Back());

        Assert.Null(harness.State.Get<ClusterTask>(first));
        Assert.Equal(2, harness.State.Count<ClusterTask>());
    }

    [Fact]
    public async Task OneNode_CannotTakeAllAddressesOfANetwork()
    {
        using ControlHarness harness = await StartAsync();
        await harness.PutAsync(TestObjects.Node("other"));
        int taken = 0;
        var error = await Assert.ThrowsAsync<SwarmException>(async () =>
        {
            for (; taken < 256; taken++)
            {
                await AttachAsync(harness, Back(), maxAttachments: 1000);
            }
        });

        Assert.Equal(SwarmErrorCode.ResourceExhausted, error.Code);
        Assert.Contains("containers in network back", error.Message, StringComparison.Ordinal);
        Assert.Equal(128, taken);
        await AttachAsync(harness, Back(), node: "other");
    }

    [Fact]
    public async Task OnlyNode_CanUseMoreThanHalfOfANetwork()
    {
        using ControlHarness harness = await StartAsync();
        for (int i = 0; i < 130; i++)
        {
            await AttachAsync(harness, Back(), maxAttachments: 1000);
        }

        Assert.Equal(130, harness.State.Count<ClusterTask>());
    }

    [Fact]
    public async Task DetachNetwork_OfTheCaller_RemovesTheTask()
    {
        using ControlHarness harness = await StartAsync();
        string id = await AttachAsync(harness, Back());

        await DetachAsync(harness, id);

        Assert.Equal(0, harness.State.Count<ClusterTask>());
    }

    [Fact]
    public async Task DetachNetwork_OfAnotherNodeOrAnotherTask_IsRejected()
    {
        using ControlHarness harness = await StartAsync();
        string id = await AttachAsync(harness, Back());
        await harness.PutAsync(TestObjects.Task("web.1", "node"));

        var none = await Assert.ThrowsAsync<SwarmException>(() => DetachAsync(harness, ""));
        var foreign = await Assert.ThrowsAsync<SwarmException>(() => DetachAsync(harness, id, node: "other"));
        var task = await Assert.ThrowsAsync<SwarmException>(() => DetachAsync(harness, "web.1"));

        Assert.Equal(SwarmErrorCode.InvalidArgument, none.Code);
        Assert.Equal((SwarmErrorCode.PermissionDenied, $"attachment {id} doesn't belong to this node"), (foreign.Code, foreign.Message));
        Assert.Equal((SwarmErrorCode.NotFound, "attachment web.1 not found"), (task.Code, task.Message));
        Assert.Equal(2, harness.State.Count<ClusterTask>());
    }

    private static async Task<ControlHarness> StartAsync()
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutAsync(TestObjects.Node("node"));
        await harness.PutAsync(
            new Network
            {
                Id = "n1",
                Spec = new NetworkSpec
                {
                    Annotations = new Annotations { Name = "back" },
                    Attachable = true,
                },
                Ipam = new IPAMOptions { Configs = { new IPAMConfig { Subnet = "10.5.0.0/24" } } },
            }
        );
        return harness;
    }

    private static NetworkAttachmentConfig Back() => new() { Target = "back" };

    private static ResourceAllocatorService Allocator(ControlHarness harness, int maxAttachments = 2) =>
        new(harness.Writer, maxAttachments);

    private static async Task<string> AttachAsync(
        ControlHarness harness,
        NetworkAttachmentConfig config,
        string node = "node",
        int maxAttachments = 2
    ) =>
        (
            await Allocator(harness, maxAttachments)
                .AttachNetwork(new AttachNetworkRequest { Config = config, ContainerId = "c1" }, CallFrom(node))
        ).AttachmentId;

    private static Task DetachAsync(ControlHarness harness, string id, string node = "node") =>
        Allocator(harness).DetachNetwork(new DetachNetworkRequest { AttachmentId = id }, CallFrom(node));

    private static TestCallContext CallFrom(string node)
    {
        var call = new TestCallContext(TestContext.Current.CancellationToken);
        call.SetCaller(new CallerIdentity(CallerRole.Worker, node));
        return call;
    }
}
