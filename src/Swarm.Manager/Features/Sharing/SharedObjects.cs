// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Selects the secrets and configs that unreserved nodes may read. Their data is immutable, so their IDs serve as versions.</summary>
internal static class SharedObjects
{
    // User-created names can't contain a colon, so this prefix can't collide.
    private const string KeyPrefix = "data-protection:";

    /// <summary>Gets the secret name for a key. It is derived from the content so that a restore adds only the missing keys.</summary>
    public static string GetKeyName(ByteString data) => KeyPrefix + Hash(data.Span);

    public static SharedDataCopy GetKeys(IStoreReader state)
    {
        Secret[] keys = [.. state.ByNamePrefix<Secret>(KeyPrefix).Where(static secret => secret.Internal)];
        return new SharedDataCopy
        {
            Version = Hash(Encoding.UTF8.GetBytes(string.Join(' ', keys.Select(static key => key.Id)))),
            Items = { keys.ToDictionary(static key => key.Spec.Annotations.Name, static key => key.Spec.Data) },
        };
    }

    public static SharedDataCopy GetConfig(IStoreReader state, string name)
    {
        var named = new Config { Spec = new ConfigSpec { Annotations = new Annotations { Name = name } } };
        if (DataVersions.FindLatest(state, named) is not Config { Id.Length: > 0 } latest)
        {
            return new SharedDataCopy { Version = "missing" };
        }

        if (latest.Spec.Annotations?.Labels.GetValueOrDefault(DataVersion.SharedLabel) != "true")
        {
            return new SharedDataCopy { Version = "private", IsPrivate = true };
        }

        return new SharedDataCopy { Version = latest.Id, Items = { [latest.Spec.Annotations.Name] = latest.Spec.Data } };
    }

    private static string Hash(ReadOnlySpan<byte> data) => Convert.ToHexStringLower(SHA256.HashData(data).AsSpan(0, 16));
}
