// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Store;
using Extension = Swarm.Api.Objects.Extension;

namespace Swarm.Manager;

/// <summary>Helpers for the resource kinds that managers write internally.</summary>
internal static class ManagedKinds
{
    /// <summary>Creates the extension that defines a kind, if it does not exist. The store rejects resources of an unknown kind.</summary>
    /// <param name="tx">The transaction that creates the resource.</param>
    /// <param name="kind">The resource kind, which is also the extension name.</param>
    /// <param name="description">A description of what the resources contain.</param>
    public static void EnsureExists(IStoreTransaction tx, string kind, string description)
    {
        if (tx.GetByName<Extension>(kind) is null)
        {
            tx.Create(
                new Extension
                {
                    Id = tx.Ids.NewId(),
                    Annotations = new Annotations { Name = kind },
                    Description = description,
                }
            );
        }
    }

    /// <summary>Creates a resource or replaces its payload. See <see cref="EnsureExists"/> for the shared parameters.</summary>
    public static void Write(IStoreTransaction tx, string kind, string description, string name, IMessage payload, string? id = null)
    {
        if (tx.GetByName<Resource>(name) is { } stored)
        {
            tx.Update(stored.WithPayload(Payloads.Pack(payload)));
            return;
        }

        EnsureExists(tx, kind, description);
        tx.Create(
            new Resource
            {
                Id = id ?? tx.Ids.NewId(),
                Annotations = new Annotations { Name = name },
                Kind = kind,
                Payload = Payloads.Pack(payload),
            }
        );
    }
}
