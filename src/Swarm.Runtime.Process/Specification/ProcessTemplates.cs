// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Expands the templates of a process: the values of environment variables, and the working directory. Arguments are not templates, because
/// many programs use braces themselves. The same rule applies to containers.
/// </summary>
internal static class ProcessTemplates
{
    /// <summary>Gets the task without templates.</summary>
    /// <exception cref="TaskControllerException">A template is invalid or not supported.</exception>
    public static ClusterTask Expand(ClusterTask task, ProcessSpec spec, NodeDescription node, TemplatedDependencies dependencies)
    {
        if (!spec.Env.Append(spec.Dir).Any(static text => text.Contains("{{", StringComparison.Ordinal)))
        {
            return task;
        }

        var template = new TaskTemplate(task, node);
        ProcessSpec expanded = spec.Clone();
        expanded.Env.Clear();
        expanded.Env.AddRange(spec.Env.Select(dependencies.CreateVariableTemplate().ExpandVariable));
        expanded.Dir = template.Expand(spec.Dir, "the working directory");
        ClusterTask result = task.Clone();
        result.Spec.Generic = ProcessExecutor.Pack(expanded);
        return result;
    }
}
