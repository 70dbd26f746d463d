// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Images;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Nodes;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Secrets;
using Swarm.EngineApi.Services;
using Swarm.EngineApi.Systems;
using Swarm.EngineApi.Tasks;
using Swarm.EngineApi.Volumes;

namespace Swarm.EngineApi;

/// <summary>The JSON serializer context for request and response bodies. Only top-level types need to be listed.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(string))]
[JsonSerializable(typeof(List<JsonElement>))]
[JsonSerializable(typeof(DockerError))]
[JsonSerializable(typeof(DockerCreated))]
[JsonSerializable(typeof(DockerSwarmInfo))]
[JsonSerializable(typeof(DockerInitRequest))]
[JsonSerializable(typeof(DockerJoinRequest))]
[JsonSerializable(typeof(DockerUnlockKey))]
[JsonSerializable(typeof(List<DockerNode>))]
[JsonSerializable(typeof(List<DockerService>))]
[JsonSerializable(typeof(DockerServiceCreated))]
[JsonSerializable(typeof(DockerServiceUpdated))]
[JsonSerializable(typeof(List<DockerTask>))]
[JsonSerializable(typeof(List<DockerData<DockerSecretSpec>>))]
[JsonSerializable(typeof(List<DockerData<DockerConfigSpec>>))]
[JsonSerializable(typeof(DockerNetworkResource))]
[JsonSerializable(typeof(DockerNetworkRequest))]
[JsonSerializable(typeof(DockerNetworkCreated))]
[JsonSerializable(typeof(DockerNetworksPruned))]
[JsonSerializable(typeof(DockerVolume))]
[JsonSerializable(typeof(DockerVolumeList))]
[JsonSerializable(typeof(DockerVolumeRequest))]
[JsonSerializable(typeof(DockerVolumeUpdate))]
[JsonSerializable(typeof(DockerDistribution))]
[JsonSerializable(typeof(DockerVersion))]
[JsonSerializable(typeof(DockerDiskUsage))]
[JsonSerializable(typeof(DockerEvent))]
internal sealed partial class DockerJson : JsonSerializerContext;

/// <summary>Maps request types to the Go type names that appear in Docker's error messages.</summary>
internal static class GoTypeNames
{
    public static string Get(Type message) =>
        message.Name switch
        {
            nameof(DockerSwarmSpec) => "Spec",
            nameof(DockerUnlockKey) => "UnlockRequest",
            nameof(DockerNetworkRequest) => "CreateRequest",
            nameof(DockerVolumeRequest) => "CreateOptions",
            var name => name.Replace("Docker", "", StringComparison.Ordinal),
        };
}
