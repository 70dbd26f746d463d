// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Marks the builders that describe a container, so that container settings don't compile for a process.</summary>
#pragma warning disable CA1040 // It exists for generic constraints.
public interface IContainerWorkload;
