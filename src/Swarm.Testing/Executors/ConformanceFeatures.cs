// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>Optional executor features. <see cref="ExecutorConformance.Cases"/> omits cases for unsupported features.</summary>
[Flags]
public enum ConformanceFeatures
{
    /// <summary>Only the basic <c>ITaskController</c> methods are supported, for workloads that run until stopped.</summary>
    None = 0,

    /// <summary>Workloads can exit on their own with any code from 0 to 255. Implies <see cref="Completion"/>.</summary>
    Exits = 1,

    /// <summary>
    /// Controllers implement <see cref="ITaskLogSource"/>, and workloads can write to standard output and standard error.
    /// </summary>
    Logs = 2,

    /// <summary>Controllers implement <see cref="IPortStatusSource"/>, and workloads can listen on a port.</summary>
    Ports = 4,

    /// <summary>Workloads outlive the agent and are adopted by a new executor that uses the same storage.</summary>
    Adoption = 8,

    /// <summary>The executor reports the node's CPU count and memory.</summary>
    Resources = 16,

    /// <summary>The executor kills workloads that ignore a stop request.</summary>
    Kill = 32,

    /// <summary>The executor kills workloads that exceed their memory limit.</summary>
    Limits = 64,

    /// <summary>Workloads can use secrets, and the executor waits for any that have not arrived yet.</summary>
    Secrets = 128,

    /// <summary>Workloads can succeed or fail on their own. Exit codes are not required.</summary>
    Completion = 256,

    /// <summary>Controllers implement <see cref="ITaskAttachSource"/>. Its cases also need <see cref="Exits"/>.</summary>
    Attach = 512,

    /// <summary>Controllers implement <see cref="ITaskFileSource"/>.</summary>
    Files = 1024,

    /// <summary>Controllers implement <see cref="ITaskConnectionSource"/>.</summary>
    Connections = 2048,

    /// <summary>Controllers implement <see cref="ITaskCommandSource"/>.</summary>
    Commands = 4096,

    /// <summary>All features.</summary>
    All = Exits | Logs | Ports | Adoption | Resources | Kill | Limits | Secrets | Completion | Attach | Files | Connections | Commands,
}
