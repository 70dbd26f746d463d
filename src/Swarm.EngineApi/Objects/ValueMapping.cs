// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;

namespace Swarm.EngineApi.Objects;

/// <summary>Converts the values that many messages contain.</summary>
internal static class ValueMapping
{
    public static DockerDriver? ToDocker(Driver? stored) =>
        stored is null ? null : new DockerDriver { Name = stored.Name, Options = ObjectMapping.ToMap(stored.Options) };

    public static Driver? ToStored(DockerDriver? sent) => sent is null ? null : new Driver { Name = sent.Name, Options = { sent.Options ?? [] } };

    public static ByteString ToStored(byte[]? sent) => ByteString.CopyFrom(sent ?? []);
}
