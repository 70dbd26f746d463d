// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests;

public sealed class JoinFuzzTests
{
    [Fact]
    public Task CallsWithoutACertificate_NeverFailInternally_AndNeverAdmitAnUnknownPeer() => Fuzzer.RunAsync(Target.StartAsync);

    private sealed class FormationFeature(ServerServiceDefinition service) : BuiltInFeature
    {
        public override void AddTo(BuiltInContext manager) => manager.PerManagerServices.Add(service);
    }

    // The first byte selects the call.
    private sealed class Target(SwarmNode manager, IRpcConnection stranger) : IFuzzTarget
    {
        private const string Address = "10.0.0.1:4242";

        public IEnumerable<byte[]> Examples
        {
            get
            {
                ByteString csr = CertificateIssuer.Default.CreateRequest().CertificatePem;
                string pem = csr.ToStringUtf8();
                return
                [
                    [
                        0,
                        .. new PeerStateRequest
                        {
                            Nonce = ByteString.CopyFrom(new byte[16]),
                            Challenge = ByteString.CopyFrom(new byte[40]),
                            Proof = ByteString.CopyFrom(new byte[32]),
                        }.ToByteArray(),
                    ],
                    [
                        1,
                        .. new IssueNodeCertificateRequest
                        {
                            Csr = csr,
                            Token = $"SWMTKN-1-{new string('1', 50)}-{new string('2', 25)}",
                        }.ToByteArray(),
                    ],
                    [2, .. new NodeCertificateStatusRequest { NodeId = new string('a', 25) }.ToByteArray()],
                    [3, .. Convert.FromBase64String(pem[PemEncoding.Find(pem).Base64Data])],
                ];
            }
        }

        public static async Task<IFuzzTarget> StartAsync()
        {
            var mailboxes = new ThreadPoolMailboxFactory();
            InMemoryHost host = new InMemoryNetwork().AddHost("manager", mailboxes.Create("network"));
            var formation = new FormationCalls(PeersTests.Secret, host, CertificateIssuer.Default, TimeProvider.System);
            var manager = new SwarmNode(
                new SwarmNodeOptions { Addresses = { Listen = Address }, StartTimeout = TestLimits.Hang },
                new SwarmNodeDependencies
                {
                    Executors = [new InProcessExecutor(mailboxes)],
                    Identity = new InMemoryNodeIdentityStore(),
                    Tasks = new InMemoryTaskStateStore(),
                    ManagerState = new ManagerStateDirectory("/state", new SimulatedDisk(1)),
                    Transport = new InMemoryNodeTransport(host, mailboxes.Create("services")),
                    Manager = new()
                    {
                        EnabledFeatures =
                        [
                            .. SwarmManager.DefaultFeatures,
                            new JobsFeature(),
                            new FormationFeature(formation.Serve(new(CreateCredentials()), static () => new())),
                        ],
                    },
                }
            );
            await manager.StartAsync();
            return new Target(manager, host.CreateConnector(RpcTrust.Unverified).Connect(Address, SwarmRoleNames.CertificateAuthority));
        }

        public async Task CheckAsync(byte[] input)
        {
            var ca = new NodeCA.NodeCAClient(stranger.Invoker);
            byte[] body = [.. input.Skip(1)];
            try
            {
                switch (input.FirstOrDefault() % 4)
                {
                    case 0:
                        await new Formation.FormationClient(stranger.Invoker).GetStateAsync(PeerStateRequest.Parser.ParseFrom(body));
                        Assert.Fail("A stranger has received the state of a peer.");
                        break;
                    case 1:
                        await ca.IssueNodeCertificateAsync(IssueNodeCertificateRequest.Parser.ParseFrom(body));
                        Assert.Fail("A stranger has joined.");
                        break;
                    case 2:
                        await ca.NodeCertificateStatusAsync(NodeCertificateStatusRequest.Parser.ParseFrom(body));
                        break;
                    default:
                        // Only a caller with a token reaches the code that parses the certificate request.
                        string token = manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Worker;
                        ByteString csr = ByteString.CopyFromUtf8(PemEncoding.WriteString("CERTIFICATE REQUEST", body));
                        string id = (
                            await ca.IssueNodeCertificateAsync(new IssueNodeCertificateRequest { Csr = csr, Token = token })
                        ).NodeId;
                        await ca.NodeCertificateStatusAsync(new NodeCertificateStatusRequest { NodeId = id });
                        await manager.Client.Nodes.RemoveAsync(id, force: true);
                        break;
                }
            }
            catch (InvalidProtocolBufferException)
            {
                // gRPC rejects such a message before it reaches the service.
            }
            catch (RpcException e) when (e.StatusCode is not (StatusCode.Internal or StatusCode.Unknown or StatusCode.Unimplemented))
            {
                // The manager rejected the call.
            }
        }

        public async ValueTask DisposeAsync()
        {
            await stranger.DisposeAsync();
            await manager.DisposeAsync();
        }

        private static NodeCredentials CreateCredentials() =>
            ClusterCa
                .Create(CertificateIssuer.Default, DateTimeOffset.UnixEpoch.AddYears(50))
                .IssueCredentials("peer", NodeRole.Manager, "cluster", TimeSpan.FromDays(1), DateTimeOffset.UnixEpoch.AddYears(50));
    }
}
