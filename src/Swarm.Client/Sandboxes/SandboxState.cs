// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The lifecycle state of a sandbox.</summary>
public enum SandboxState
{
    /// <summary>The sandbox is waiting for a suitable node.</summary>
    Pending,

    /// <summary>The node is pulling the image, starting the sandbox, or waiting for it to become ready.</summary>
    Starting,

    /// <summary>The sandbox is ready for use.</summary>
    Running,

    /// <summary>The node is down, but the sandbox has not been declared lost yet.</summary>
    Unreachable,

    /// <summary>The main program has exited or could not start.</summary>
    /// <remarks>
    /// A container sandbox stops with its main program only if it sets a command, arguments or <c>ReadyOnPort</c>. Otherwise it keeps
    /// running after the image's default command exits.
    /// </remarks>
    Stopped,

    /// <summary>The node rebooted, was removed or stayed down. A sandbox that can be suspended is lost only with its files.</summary>
    Lost,

    /// <summary>The node is stopping the sandbox in order to suspend it.</summary>
    Suspending = 40,

    /// <summary>The sandbox has its files, but no processes, memory or CPU. The next use resumes it.</summary>
    Suspended = 41,
}
