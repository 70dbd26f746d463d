// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>Simulates a power failure during a call to the disk. It ends all work of the process.</summary>
internal sealed class PowerLossException : Exception;
