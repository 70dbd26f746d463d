// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service that stores Data Protection keys. Runs only on the leader. Thread-safe.</summary>
internal sealed class SharedKeysService(StoreWriter writer) : SharedKeys.SharedKeysBase
{
    // All keys must fit into one message.
    public const int MaxKeys = 200;
    public const int MaxKeyBytes = 16 * 1024;

    public override async Task<AddSharedKeyResponse> Add(AddSharedKeyRequest request, ServerCallContext context)
    {
        if (request.Data.Length is 0 or > MaxKeyBytes)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the Data Protection key is {request.Data.Length} bytes. A key must be between 1 and {MaxKeyBytes} bytes"
            );
        }

        await writer.SubmitAsync("AddSharedKey", tx => Write(tx, request), context.CancellationToken);
        return new AddSharedKeyResponse();
    }

    private static void Write(IStoreTransaction tx, AddSharedKeyRequest request)
    {
        SharedDataCopy stored = SharedObjects.GetKeys(tx);
        string name = SharedObjects.GetKeyName(request.Data);
        if (stored.Items.ContainsKey(name) || (request.OnlyIfVersion.Length > 0 && request.OnlyIfVersion != stored.Version))
        {
            return;
        }

        if (stored.Items.Count >= MaxKeys)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the cluster has reached the limit of {MaxKeys} Data Protection keys. Remove the oldest with 'swarmctl secret rm' "
                    + "(in C#: Secrets.RemoveAsync)"
            );
        }

        var spec = new SecretSpec
        {
            Annotations = new Annotations { Name = name },
            Data = request.Data,
        };

        // No task or volume can use an internal secret.
        tx.Create(
            new Secret
            {
                Id = tx.Ids.NewId(),
                Spec = spec,
                Internal = true,
            }
        );
    }
}
