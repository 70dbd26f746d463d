// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EngineApi;

/// <summary>Specifies how to choose among the Docker Engines that can run a new container.</summary>
public enum PlacementStrategy
{
    /// <summary>The engine with the fewest running containers.</summary>
    Spread,

    /// <summary>The engine with the highest CPU and memory reservation, leaving other engines free for large containers.</summary>
    BinPack,

    /// <summary>A randomly chosen engine.</summary>
    Random,
}
