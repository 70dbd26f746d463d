// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests;

/// <summary>Tests in-process calls from an application to its manager.</summary>
public sealed class LocalCallTests : IDisposable
{
    private readonly NodeWorld _world = new();
    private int _conversions;

    private static CallOptions Options => new(cancellationToken: TestContext.Current.CancellationToken);

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void DirectRequestAndResponses_OnLeaderOrFollower_AreNotSerialized(int index) =>
        _world.Run(async () =>
        {
            SwarmNode node = (await _world.StartAsync(_world.AddMachine("m1"), _world.AddMachine("m2")))[index];
            var watch = new Method<WatchRequest, WatchMessage>(
                MethodType.ServerStreaming,
                Watch.Descriptor.FullName,
                "Watch",
                Marshallers.Create(r => r.ToByteArray(), WatchRequest.Parser.ParseFrom),
                Counted(WatchMessage.Parser)
            );
            var entry = new WatchRequest.Types.WatchEntry { Kind = "config", Action = WatchActionKind.WatchActionCreate };
            var configs = new WatchRequest { Entries = { entry } };
            using AsyncServerStreamingCall<WatchMessage> events = node.Client.Invoker.AsyncServerStreamingCall(
                watch,
                null,
                Options,
                configs
            );
            Assert.True(await events.ResponseStream.MoveNext(Options.CancellationToken));

            CreateConfigResponse response = await CreateAsync(node, Request(1), CreateConfigResponse.Parser);

            Assert.True(await events.ResponseStream.MoveNext(Options.CancellationToken));
            Assert.Equal(response.Config.Id, Assert.Single(events.ResponseStream.Current.Events).Object.Config.Id);
            Assert.Equal(0, _conversions);
        });

    [Fact]
    public void Request_ChangedWhileTheCallRuns_DoesNotChangeTheStore() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("m1"));
            CreateConfigRequest request = Request(1);
            ConfigSpec sent = request.Spec.Clone();
            Task<CreateConfigResponse> call = CreateAsync(node, request, CreateConfigResponse.Parser);

            request.Spec.Annotations.Labels["changed"] = "early";
            await call;
            request.Spec.Annotations.Labels["changed"] = "late";

            Assert.Equal(sent, Stored(node).Spec);
        });

    // The other managers parse the object from the log, and the leader must end up with an identical one.
    [Fact]
    public void RequestOfTheHost_WithBrokenTextAndSharedBuffer_IsStoredAsParsed() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("m1"));
            byte[] buffer = [1, 2, 3];
            CreateConfigRequest request = Request(1);
            request.Spec.Data = UnsafeByteOperations.UnsafeWrap(buffer);
            request.Spec.Annotations.Labels["cut"] = "a\uD83D";
            ConfigSpec parsed = ConfigSpec.Parser.ParseFrom(request.Spec.ToByteArray());

            await new Control.ControlClient(node.Client.Invoker).CreateConfigAsync(request, Options);
            Array.Clear(buffer);

            Assert.Equal(parsed, Stored(node).Spec);
        });

    [Fact]
    public void Response_ChangedByTheCaller_DoesNotChangeTheStore() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("m1"));
            CreateConfigResponse created = await CreateAsync(node, Request(1), CreateConfigResponse.Parser);
            ListConfigsResponse listed = await new Control.ControlClient(node.Client.Invoker).ListConfigsAsync(
                new ListConfigsRequest(),
                Options
            );

            created.Config.Spec.Annotations.Labels["created"] = "changed";
            listed.Configs[0].Spec.Annotations.Labels["listed"] = "changed";

            Assert.Equal(Request(1).Spec, Stored(node).Spec);
        });

    [Fact]
    public void Request_AboveTheSizeLimit_IsRejectedWithItsSizeInBytes() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("m1"));
            CreateConfigRequest request = Request(SwarmDefaults.MaxMessageSize);

            RpcException e = await Assert.ThrowsAsync<RpcException>(() => CreateAsync(node, request, CreateConfigResponse.Parser));

            string text = $"the message is {request.ToByteArray().Length} bytes, but the limit is {SwarmDefaults.MaxMessageSize}";
            Assert.Equal((StatusCode.ResourceExhausted, text), (e.StatusCode, e.Status.Detail));
        });

    [Fact]
    public void Response_ReadAsAnotherTypeWithTheSameFields_IsConverted() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("m1"));

            GetConfigResponse response = await CreateAsync(node, Request(1), GetConfigResponse.Parser);

            Assert.Equal(Stored(node).Id, response.Config.Id);
            Assert.Equal(1, _conversions);
        });

    private static CreateConfigRequest Request(int size) =>
        new()
        {
            Spec = new ConfigSpec
            {
                Annotations = new Annotations { Name = "settings" },
                Data = ByteString.CopyFrom(new byte[size]),
            },
        };

    private static Config Stored(SwarmNode node) => node.Manager!.Writer.Committed.All<Config>().Single();

    private async Task<T> CreateAsync<T>(SwarmNode node, CreateConfigRequest request, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        var method = new Method<CreateConfigRequest, T>(
            MethodType.Unary,
            Control.Descriptor.FullName,
            "CreateConfig",
            Counted(CreateConfigRequest.Parser),
            Counted(parser)
        );
        return await node.Client.Invoker.Intercept(new DirectRequests()).AsyncUnaryCall(method, null, Options, request);
    }

    private Marshaller<T> Counted<T>(MessageParser<T> parser)
        where T : IMessage<T> => Marshallers.Create(message => Count(message.ToByteArray()), bytes => Count(parser.ParseFrom(bytes)));

    private T Count<T>(T value)
    {
        Interlocked.Increment(ref _conversions);
        return value;
    }
}
