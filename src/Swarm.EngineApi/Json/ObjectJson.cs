// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.EngineApi.Images;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Nodes;
using Swarm.EngineApi.Secrets;
using Swarm.EngineApi.Volumes;

namespace Swarm.EngineApi.Json;

/// <summary>The messages of nodes, secrets, configs, networks, volumes and images.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(DockerNode))]
[JsonSerializable(typeof(List<DockerNode>))]
[JsonSerializable(typeof(DockerNodeSpec))]
[JsonSerializable(typeof(DockerSecret))]
[JsonSerializable(typeof(List<DockerSecret>))]
[JsonSerializable(typeof(DockerSecretSpec))]
[JsonSerializable(typeof(DockerConfig))]
[JsonSerializable(typeof(List<DockerConfig>))]
[JsonSerializable(typeof(DockerConfigSpec))]
[JsonSerializable(typeof(DockerNetworkResource))]
[JsonSerializable(typeof(DockerNetworkRequest))]
[JsonSerializable(typeof(DockerNetworkCreated))]
[JsonSerializable(typeof(DockerNetworksPruned))]
[JsonSerializable(typeof(DockerVolume))]
[JsonSerializable(typeof(DockerVolumeList))]
[JsonSerializable(typeof(DockerVolumeRequest))]
[JsonSerializable(typeof(DockerVolumeUpdate))]
[JsonSerializable(typeof(DockerDistribution))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(List<JsonElement>))]
internal sealed partial class ObjectJson : JsonSerializerContext;
