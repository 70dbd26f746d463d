// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Threading.Channels;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Channel = System.Threading.Channels.Channel;

namespace GrpcOnly;

internal sealed class Root(X509Certificate2 certificate) : CA.CABase
{
    private readonly GetRootCACertificateResponse _root = new()
    {
        Certificate = ByteString.CopyFromUtf8(certificate.ExportCertificatePem()),
    };

    public override Task<GetRootCACertificateResponse> GetRootCACertificate(
        GetRootCACertificateRequest request,
        ServerCallContext context
    ) => Task.FromResult(_root);
}

/// <summary>Signs each request, because the session of a node needs a certificate.</summary>
internal sealed class Authority(X509Certificate2 root, ECDsa key) : NodeCA.NodeCABase
{
    private readonly ConcurrentDictionary<string, string> _issued = new();

    public override Task<IssueNodeCertificateResponse> IssueNodeCertificate(IssueNodeCertificateRequest request, ServerCallContext context)
    {
        var signing = CertificateRequest.LoadSigningRequestPem(request.Csr.ToStringUtf8(), HashAlgorithmName.SHA256);
        using X509Certificate2 issued = signing.Create(
            root.SubjectName,
            X509SignatureGenerator.CreateForECDsa(key),
            root.NotBefore,
            root.NotAfter,
            [1]
        );
        string id = Guid.NewGuid().ToString();
        _issued[id] = issued.ExportCertificatePem();
        return Task.FromResult(new IssueNodeCertificateResponse { NodeId = id });
    }

    public override Task<NodeCertificateStatusResponse> NodeCertificateStatus(
        NodeCertificateStatusRequest request,
        ServerCallContext context
    ) =>
        Task.FromResult(
            new NodeCertificateStatusResponse
            {
                Status = new IssuanceStatus { State = IssuanceStatus.Types.State.Issued },
                Certificate = new Certificate { Certificate_ = ByteString.CopyFromUtf8(_issued[request.NodeId]) },
            }
        );
}

internal sealed class Nodes : Dispatcher.DispatcherBase
{
    private static readonly HeartbeatResponse Period = new() { Period = Duration.FromTimeSpan(TimeSpan.FromSeconds(5)) };

    private readonly ConcurrentQueue<ChannelWriter<AssignmentsMessage>> _streams = new();

    /// <summary>Gives each node its share of the tasks, in one message.</summary>
    public void Assign(ServiceSpec service)
    {
        ChannelWriter<AssignmentsMessage>[] streams = [.. _streams];
        foreach (IGrouping<int, int> slots in Enumerable.Range(0, (int)service.Replicated.Replicas).GroupBy(slot => slot % streams.Length))
        {
            IEnumerable<AssignmentChange> changes = slots.Select(slot => new AssignmentChange
            {
                Assignment = new Assignment
                {
                    Task = new ClusterTask
                    {
                        Id = $"{service.Annotations.Name}-{slot}",
                        Spec = service.Task,
                        DesiredState = TaskState.Running,
                        Status = new ClusterTaskStatus { State = TaskState.Assigned },
                    },
                },
            });
            streams[slots.Key].TryWrite(new AssignmentsMessage { Type = AssignmentsMessage.Types.Type.Incremental, Changes = { changes } });
        }
    }

    public override async Task Session(
        SessionRequest request,
        IServerStreamWriter<SessionMessage> responseStream,
        ServerCallContext context
    )
    {
        await responseStream.WriteAsync(new SessionMessage { SessionId = "session" });
        await OpenStreams.WaitAsync(context);
    }

    public override async Task Assignments(
        AssignmentsRequest request,
        IServerStreamWriter<AssignmentsMessage> responseStream,
        ServerCallContext context
    )
    {
        var messages = Channel.CreateUnbounded<AssignmentsMessage>();
        _streams.Enqueue(messages);
        await responseStream.WriteAsync(new AssignmentsMessage { Type = AssignmentsMessage.Types.Type.Complete });
        await foreach (AssignmentsMessage message in messages.Reader.ReadAllAsync(context.CancellationToken))
        {
            await responseStream.WriteAsync(message);
        }
    }

    public override Task<HeartbeatResponse> Heartbeat(HeartbeatRequest request, ServerCallContext context) => Task.FromResult(Period);

    public override Task<UpdateTaskStatusResponse> UpdateTaskStatus(UpdateTaskStatusRequest request, ServerCallContext context) =>
        Task.FromResult(new UpdateTaskStatusResponse());
}

internal sealed class Commands(Nodes nodes, Replication replication) : Control.ControlBase
{
    public override Task<CreateServiceResponse> CreateService(CreateServiceRequest request, ServerCallContext context)
    {
        nodes.Assign(request.Spec);
        return Task.FromResult(new CreateServiceResponse());
    }

    public override Task<CreateConfigResponse> CreateConfig(CreateConfigRequest request, ServerCallContext context) =>
        Task.FromResult(
            new CreateConfigResponse
            {
                Config = new Config { Meta = new Meta(), Spec = request.Spec },
            }
        );

    public override async Task<UpdateConfigResponse> UpdateConfig(UpdateConfigRequest request, ServerCallContext context)
    {
        await replication.SendAsync(request.ToByteString());
        return new UpdateConfigResponse
        {
            Config = new Config { Meta = new Meta(), Spec = request.Spec },
        };
    }
}

/// <summary>The streams of a node on which an idle manager sends nothing.</summary>
internal static class OpenStreams
{
    public static ServerServiceDefinition Bind()
    {
        ServerServiceDefinition.Builder builder = ServerServiceDefinition.CreateBuilder();
        (string Service, string Name)[] methods =
        [
            ("docker.swarmkit.v1.LogBroker", "ListenSubscriptions"),
            ("swarm.ext.v1.NodeStream", "Follow"),
        ];
        foreach ((string service, string name) in methods)
        {
            builder.AddMethod(
                Replication.CreateMethod(service, name),
                static (IAsyncStreamReader<Any> _, IServerStreamWriter<Any> _, ServerCallContext context) => WaitAsync(context)
            );
        }

        return builder.Build();
    }

    public static Task WaitAsync(ServerCallContext context) => Task.Delay(Timeout.InfiniteTimeSpan, context.CancellationToken);
}
