// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Tests.Support;
using Swarm.Rpc;

namespace Swarm.EngineApi.Tests.Http;

public sealed class EngineErrorsTests
{
    [Theory]
    [InlineData(SwarmErrorCode.InvalidArgument, 400, "InvalidArgument")]
    [InlineData(SwarmErrorCode.NotFound, 404, "NotFound")]
    [InlineData(SwarmErrorCode.AlreadyExists, 409, "AlreadyExists")]
    [InlineData(SwarmErrorCode.FailedPrecondition, 400, "FailedPrecondition")]
    [InlineData(SwarmErrorCode.OutOfSequence, 500, "Unknown")]
    [InlineData(SwarmErrorCode.PermissionDenied, 403, "PermissionDenied")]
    [InlineData(SwarmErrorCode.Unauthenticated, 401, "Unauthenticated")]
    [InlineData(SwarmErrorCode.ResourceExhausted, 500, "ResourceExhausted")]
    [InlineData(SwarmErrorCode.Unavailable, 503, "Unavailable")]
    [InlineData(SwarmErrorCode.Aborted, 500, "Aborted")]
    [InlineData(SwarmErrorCode.NotLeader, 503, "Unavailable")]
    [InlineData(SwarmErrorCode.OutcomeUnknown, 503, "Unavailable")]
    [InlineData(SwarmErrorCode.Unimplemented, 501, "Unimplemented")]
    [InlineData(SwarmErrorCode.Internal, 500, "Internal")]
    [InlineData(SwarmErrorCode.DeadlineExceeded, 500, "DeadlineExceeded")]
    public void Find_EachCode_HasDockersStatusAndPrefix(SwarmErrorCode code, int status, string name)
    {
        var error = new SwarmException(code, "the reason");

        // A manager on another node sends the same error through gRPC.
        foreach (Exception form in (Exception[])[error, RpcErrors.ToRpcException(error)])
        {
            EngineApiException found = EngineErrors.Find(form)!;
            Assert.Equal((status, $"rpc error: code = {name} desc = the reason"), (found.Status, found.Message));
        }
    }

    [Fact]
    public void EachCode_IsInTheTable() =>
        Assert.Equal(
            Enum.GetValues<SwarmErrorCode>().Length,
            typeof(EngineErrorsTests)
                .GetMethod(nameof(Find_EachCode_HasDockersStatusAndPrefix))!
                .GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
                .Length
        );

    [Fact]
    public void Find_ErrorOfASwarmKitManager_KeepsItsCode()
    {
        EngineApiException found = EngineErrors.Find(new RpcException(new Status(StatusCode.Unknown, "update out of sequence")))!;

        Assert.Equal((500, "rpc error: code = Unknown desc = update out of sequence"), (found.Status, found.Message));
    }

    [Theory]
    [InlineData(SwarmErrorCode.NotLeader)]
    [InlineData(SwarmErrorCode.Unavailable)]
    public void Find_NoLeader_HasDockersStatusAndText(SwarmErrorCode code)
    {
        EngineApiException found = EngineErrors.Find(new SwarmException(code, SwarmKitTexts.NoLeader) { Reason = "no-leader" })!;

        Assert.Equal(
            (
                500,
                "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few managers are online. "
                    + "Make sure more than half of the managers are online."
            ),
            (found.Status, found.Message)
        );
    }

    [Fact]
    public void Find_UnexpectedError_HasNoResponse() => Assert.Null(EngineErrors.Find(new InvalidOperationException("defect")));

    [Fact]
    public async Task Find_ErrorsOfARealManager_HaveDockersTexts()
    {
        await using var kit = new EngineKit();
        EngineApp app = await kit.StartManagerAsync();
        SwarmClient client = app.Node.Client;
        var control = new Control.ControlClient(client.Invoker);
        var spec = new SecretSpec
        {
            Annotations = new Annotations { Name = "s1" },
            Data = ByteString.CopyFromUtf8("x"),
        };
        Secret secret = await client.Secrets.CreateAsync(spec, Cancellation);
        string network = (await client.Networks.CreateAsync(NetworkBuilder.Overlay("net1").Build(), Cancellation)).Id;
        ServiceSpec web = ServiceBuilder.Replicated("web", 1).Image("nginx").Network("net1").Build();
        string service = (await client.Services.CreateAsync(web, Cancellation)).Id;
        ServiceSpec wrong = ServiceBuilder.Replicated("wrong", 1).Image("nginx").Build();
        wrong.Task.Placement = new Placement { Constraints = { "node.role=worker" } };

        await AssertErrorAsync(409, "rpc error: code = AlreadyExists desc = secret s1 already exists", () =>
            client.Secrets.CreateAsync(spec, Cancellation)
        );
        await AssertErrorAsync(
            409,
            "rpc error: code = AlreadyExists desc = name conflicts with an existing object: service web already exists",
            () => client.Services.CreateAsync(web, Cancellation)
        );
        await AssertErrorAsync(409, "network with name net1 already exists", () =>
            client.Networks.CreateAsync(NetworkBuilder.Overlay("net1").Build(), Cancellation)
        );
        await AssertErrorAsync(400, $"rpc error: code = FailedPrecondition desc = network {network} is in use by service {service}", () =>
            client.Networks.RemoveAsync(network, Cancellation)
        );
        await AssertErrorAsync(500, "rpc error: code = Unknown desc = constraint expected one operator from ==, !=", () =>
            client.Services.CreateAsync(wrong, Cancellation)
        );
        await AssertErrorAsync(500, "rpc error: code = Unknown desc = update out of sequence", async () => await control.UpdateSecretAsync(
                new UpdateSecretRequest
                {
                    SecretId = secret.Id,
                    SecretVersion = new ObjectVersion { Index = secret.Meta.Version.Index + 1 },
                    Spec = secret.Spec,
                },
                cancellationToken: Cancellation
            ));
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private static async Task AssertErrorAsync(int status, string text, Func<Task> call)
    {
        EngineApiException found = EngineErrors.Find(await Assert.ThrowsAnyAsync<Exception>(call))!;

        Assert.Equal((status, text), (found.Status, found.Message));
    }
}
