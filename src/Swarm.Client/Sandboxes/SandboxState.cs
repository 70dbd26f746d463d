// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Where a sandbox is in its life cycle.</summary>
public enum SandboxState
{
    /// <summary>It is waiting for a suitable node.</summary>
    Pending,

    /// <summary>Its node is pulling the image, starting it, or waiting for it to become ready.</summary>
    Starting,

    /// <summary>It is ready for use.</summary>
    Running,

    /// <summary>Its node is down, but may still return in time.</summary>
    Unreachable,

    /// <summary>Its main program has exited, or could not start.</summary>
    Stopped,

    /// <summary>Its node rebooted, was removed or stayed down.</summary>
    Lost,
}
