// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Runtime.Docker.Tests.Engine;

/// <summary>Gives every secret and config the same content.</summary>
internal sealed class OneSecret : ITaskDependencies
{
    public Api.Objects.Secret? GetSecret(string id) => new() { Spec = new() { Data = ByteString.CopyFromUtf8("password") } };

    public Api.Objects.Config? GetConfig(string id) => new() { Spec = new() { Data = ByteString.CopyFromUtf8("password") } };
}
