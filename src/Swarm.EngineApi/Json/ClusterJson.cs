// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Clusters;

namespace Swarm.EngineApi.Json;

/// <summary>The messages of the cluster.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(DockerSwarm))]
[JsonSerializable(typeof(DockerSwarmSpec))]
[JsonSerializable(typeof(DockerInitRequest))]
[JsonSerializable(typeof(DockerJoinRequest))]
[JsonSerializable(typeof(DockerUnlockKey))]
[JsonSerializable(typeof(DockerSwarmInfo))]
internal sealed partial class ClusterJson : JsonSerializerContext;
