// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Swarm.Api;
using Swarm.Api.Ext;

namespace Swarm.Compose.Tests;

/// <summary>Creates expected specs from JSON.</summary>
internal static class ExpectedSpec
{
    private static readonly JsonParser _parser = new(
        JsonParser.Settings.Default.WithTypeRegistry(TypeRegistry.FromMessages(ProcessSpec.Descriptor))
    );

    /// <summary>The spec of a <c>web</c> service with only an image, identical to what <c>docker stack deploy</c> stores.</summary>
    private static readonly ServiceSpec _smallest = Parse<ServiceSpec>(
        """
        {
          "annotations": { "name": "st_web", "labels": { "com.docker.stack.namespace": "st", "com.docker.stack.image": "nginx" } },
          "task": {
            "container": { "image": "nginx", "labels": { "com.docker.stack.namespace": "st" }, "privileges": {} },
            "resources": {},
            "placement": {},
            "networks": [ { "target": "st_default", "aliases": [ "web" ] } ]
          },
          "replicated": { "replicas": 1 },
          "endpoint": {}
        }
        """
    );

    public static T Parse<T>(string json)
        where T : IMessage, new() => _parser.Parse<T>(json);

    /// <summary>Merges values into the minimal spec, appending to lists.</summary>
    public static ServiceSpec With(string json)
    {
        ServiceSpec spec = _smallest.Clone();
        spec.MergeFrom(Parse<ServiceSpec>(json));
        return spec;
    }
}
