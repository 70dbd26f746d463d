// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Internal;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Helpers for editing generic task specs.</summary>
internal static class GenericWork
{
    /// <summary>Modifies a task's payload, starting from an empty one if the task was of a different kind.</summary>
    /// <typeparam name="T">The type of the payload.</typeparam>
    /// <param name="kind">The task kind.</param>
    /// <param name="change">A callback that modifies the payload in place.</param>
    public static void Change<T>(TaskSpec task, string kind, Action<T> change)
        where T : IMessage, new()
    {
        GenericRuntimeSpec work = task.Generic ??= new GenericRuntimeSpec();
        bool isSameKind = string.Equals(work.Kind, kind, StringComparison.OrdinalIgnoreCase);
        T payload = isSameKind && work.Payload is { } packed && packed.TryRead(out T? existing) ? existing : new T();
        work.Kind = kind;
        change(payload);
        LoneSurrogates.Reject(payload);
        work.Payload = Payloads.Pack(payload);
    }

    /// <summary>Gives a generic task access to a secret or config.</summary>
    /// <param name="type">The type of the object.</param>
    /// <param name="name">The object's name or ID.</param>
    public static void AddReference(TaskSpec task, ResourceType type, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var reference = new ResourceReference { ResourceId = name, ResourceType = type };
        if (!task.ResourceReferences.Contains(reference))
        {
            task.ResourceReferences.Add(reference);
        }
    }

    /// <summary>Adds or replaces a variable in a list of NAME=VALUE entries.</summary>
    public static void SetVariable(IList<string> variables, string name, string value)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (name.Contains('=', StringComparison.Ordinal))
        {
            // The rest of the name would become part of the value, and be expanded as a template.
            throw new ArgumentException("An environment variable name cannot contain '='.", nameof(name));
        }

        string start = name + "=";
        for (int i = variables.Count - 1; i >= 0; i--)
        {
            if (variables[i].StartsWith(start, StringComparison.Ordinal))
            {
                variables.RemoveAt(i);
            }
        }

        variables.Add(start + value);
    }
}
