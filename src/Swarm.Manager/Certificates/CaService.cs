// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that returns the root certificate to all callers, and the unlock key to managers. It reads the committed state.
/// Thread-safe.
/// </summary>
internal sealed class CaService(StoreWriter writer) : CA.CABase
{
    public override Task<GetRootCACertificateResponse> GetRootCACertificate(
        GetRootCACertificateRequest request,
        ServerCallContext context
    ) => Task.FromResult(new GetRootCACertificateResponse { Certificate = GetCluster(writer).RootCa.CaCert });

    public override Task<GetUnlockKeyResponse> GetUnlockKey(GetUnlockKeyRequest request, ServerCallContext context)
    {
        Cluster cluster = GetCluster(writer);
        return Task.FromResult(
            new GetUnlockKeyResponse
            {
                UnlockKey = ClusterKeys.Find(cluster)?.ToByteString() ?? ByteString.Empty,
                Version = cluster.Meta?.Version ?? new ObjectVersion(),
            }
        );
    }

    private static Cluster GetCluster(StoreWriter writer) =>
        writer.Committed.All<Cluster>().FirstOrDefault() is { RootCa.CaCert.IsEmpty: false } cluster
            ? cluster
            : throw new SwarmException(SwarmErrorCode.Unavailable, "the cluster is not initialized yet. Try again in a moment");
}
