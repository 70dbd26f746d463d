// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Expands templates in a process's environment values and working directory. As with containers, arguments are not expanded, because many
/// programs give braces a meaning of their own.
/// </summary>
internal static class ProcessTemplates
{
    /// <summary>Returns the task with its templates expanded.</summary>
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
