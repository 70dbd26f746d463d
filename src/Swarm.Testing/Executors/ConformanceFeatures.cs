// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>Optional features of an executor. <see cref="ExecutorConformance.Cases"/> contains no cases for missing features.</summary>
[Flags]
public enum ConformanceFeatures
{
    /// <summary>No optional features: only the eight calls, for work that runs until it is stopped.</summary>
    None = 0,

    /// <summary>Work can end without a stop request, with any exit code from 0 to 255. Includes <see cref="Ends"/>.</summary>
    Exits = 1,

    /// <summary>Controllers implement <see cref="ITaskLogSource"/>. Work can write lines to two output streams.</summary>
    Logs = 2,

    /// <summary>Controllers implement <see cref="IPortStatusSource"/>. Work can listen on a port.</summary>
    Ports = 4,

    /// <summary>Work continues after the agent ends. A new executor for the same storage finds this work and controls it.</summary>
    Adoption = 8,

    /// <summary>The executor describes how many CPUs and how much memory the node has.</summary>
    Resources = 16,

    /// <summary>The executor kills work that ignores the stop request.</summary>
    Kill = 32,

    /// <summary>The executor ends work that exceeds its memory limit.</summary>
    Limits = 64,

    /// <summary>Work can use a secret. The executor waits for a secret that has not arrived yet.</summary>
    Secrets = 128,

    /// <summary>Work can end without a stop request: with success, or with an error. The executor needs no exit codes.</summary>
    Ends = 256,

    /// <summary>Controllers implement <see cref="ITaskAttachSource"/>. Its cases also need <see cref="Exits"/>.</summary>
    Attach = 512,

    /// <summary>Controllers implement <see cref="ITaskFileSource"/>.</summary>
    Files = 1024,

    /// <summary>Controllers implement <see cref="ITaskConnectionSource"/>.</summary>
    Connections = 2048,

    /// <summary>Controllers implement <see cref="ITaskCommandSource"/>.</summary>
    Commands = 4096,

    /// <summary>All features.</summary>
    All = Exits | Logs | Ports | Adoption | Resources | Kill | Limits | Secrets | Ends | Attach | Files | Connections | Commands,
}
