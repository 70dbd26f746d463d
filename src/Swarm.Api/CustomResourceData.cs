// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Api.Ext;

public sealed partial class CustomResourceData
{
    /// <summary>The <see cref="Resource.Kind"/> under which all custom resources are stored.</summary>
    public const string StoredKind = "swarm.ext.v1.custom";

    /// <summary>Gets a custom resource's name in the store, where all kinds share one namespace. An empty name yields the kind's prefix.</summary>
    public static string GetStoredName(string kind, string name) => $"{StoredKind}/{kind}/{name}";

    /// <summary>Gets the application's kind and name for a stored resource. Both are empty if it is not a custom resource.</summary>
    public static (string Kind, string Name) Identify(Resource resource) =>
        resource.Kind == StoredKind && resource.Annotations?.Name.Split('/') is [StoredKind, string kind, string name]
            ? (kind, name)
            : ("", "");

    /// <summary>Decodes a copy of a resource's payload. A corrupt payload yields an empty spec, which fails when it is deserialized.</summary>
    public static CustomResourceData Read(Resource resource)
    {
        try
        {
            if (resource.Payload is { } payload && payload.TryRead(out CustomResourceData? data))
            {
                return data;
            }
        }
        catch (InvalidProtocolBufferException)
        {
            // A SwarmKit leader lets clients write any payload.
        }

        return new CustomResourceData { NeedsFinalization = true, Error = "the stored payload is corrupt" };
    }
}
