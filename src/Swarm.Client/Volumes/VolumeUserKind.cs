// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>What a <see cref="VolumeUser"/> is.</summary>
public enum VolumeUserKind
{
    /// <summary>A service, even if it is scaled to zero.</summary>
    Service,

    /// <summary>A run, until its result expires.</summary>
    Run,

    /// <summary>A sandbox that can't be suspended.</summary>
    Sandbox,

    /// <summary>A sandbox that was created with <c>SuspendWhenIdle</c>.</summary>
    Workspace,

    /// <summary>The unclaimed instances of a warm pool.</summary>
    Pool,
}
