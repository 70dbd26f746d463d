// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Computes the hash that managers use to compare their state. Has no side effects.</summary>
/// <remarks>
/// Only IDs, versions and payloads are hashed, because equal objects can serialize differently: SwarmKit snapshots order maps randomly and
/// add empty fields. Any update to an object still changes its version.
/// </remarks>
internal static class StateHash
{
    private const int BatchBytes = 32 * 1024;

    public static ByteString Of(IStoreReader state)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var batch = new ArrayBufferWriter<byte>();
        foreach (IStoreObject o in SnapshotFields.All.SelectMany(field => field.GetObjects(state)))
        {
            ByteString data = GetData(o) ?? ByteString.Empty;
            Write(batch, o.Meta?.Version?.Index ?? 0);
            Write(batch, (ulong)o.Id.Length);
            Write(batch, (ulong)data.Length);
            Encoding.UTF8.GetBytes(o.Id, batch);
            batch.Write(data.Span);
            if (batch.WrittenCount >= BatchBytes)
            {
                hash.AppendData(batch.WrittenSpan);
                batch.ResetWrittenCount();
            }
        }

        hash.AppendData(batch.WrittenSpan);
        return ByteString.CopyFrom(hash.GetHashAndReset());
    }

    private static ByteString? GetData(IStoreObject o) =>
        o switch
        {
            Resource resource => resource.Payload?.Value,
            Secret secret => secret.Spec?.Data,
            Config config => config.Spec?.Data,
            _ => null,
        };

    private static void Write(ArrayBufferWriter<byte> to, ulong number)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to.GetSpan(sizeof(ulong)), number);
        to.Advance(sizeof(ulong));
    }
}
