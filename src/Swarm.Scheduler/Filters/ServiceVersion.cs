// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>A version of a service. All its tasks have the same requirements.</summary>
internal readonly record struct ServiceVersion(string ServiceId, ulong Version);
