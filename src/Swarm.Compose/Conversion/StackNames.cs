// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose;

/// <summary>Names and labels a stack's objects the same way as <c>docker stack deploy</c>.</summary>
/// <param name="stack">The stack name.</param>
/// <param name="file">The normalized Compose file.</param>
internal sealed class StackNames(string stack, ComposeMap file)
{
    /// <summary>Prefixes a key with the stack name.</summary>
    /// <param name="key">The key in the file, for example <c>web</c>.</param>
    /// <returns>The prefixed name, for example <c>shop_web</c>.</returns>
    public string Scope(string key) => $"{stack}_{key}";

    /// <summary>Finds a network, volume, secret or config defined in the file.</summary>
    /// <param name="kind">The singular form of the section name, such as <c>network</c>.</param>
    /// <param name="key">The key within that section.</param>
    /// <returns>The definition, or null if there is none.</returns>
    public ComposeMap? TryFind(string kind, string key) => file.Map(kind + "s")?.Map(key);

    /// <summary>Finds a network, volume, secret or config that a service references.</summary>
    /// <param name="at">The location of the reference.</param>
    /// <returns>The definition.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The file does not define the object.</exception>
    public ComposeMap Find(ComposePosition at, string kind, string key) =>
        TryFind(kind, key) ?? throw ComposeRules.Undefined.Rejection(at, kind, key);

    /// <summary>Gets the name of an object in the cluster.</summary>
    /// <param name="key">The key of the object in the file.</param>
    /// <param name="definition">Its definition.</param>
    /// <returns>The explicit name if there is one; otherwise the key, prefixed with the stack name unless the object is external.</returns>
    public string GetName(string key, ComposeMap definition)
    {
        if (definition.Text("name") is { Length: > 0 } name)
        {
            return name;
        }

        return IsExternal(definition) ? key : Scope(key);
    }

    /// <summary>Gets the name of an object that a service references.</summary>
    /// <param name="at">The location of the reference.</param>
    /// <returns>The name in the cluster.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The file does not define the object.</exception>
    public string GetName(ComposePosition at, string kind, string key) => GetName(key, Find(at, kind, key));

    /// <summary>Determines whether an object is managed outside the stack.</summary>
    /// <returns>True if the stack uses the object but does not own it.</returns>
    public static bool IsExternal(ComposeMap definition) => definition.Flag("external");

    /// <summary>Creates the annotations (name and labels) for a stack object.</summary>
    /// <param name="name">The name in the cluster.</param>
    /// <param name="labels">The labels in the file, or null.</param>
    public Annotations Annotate(string name, ComposeMap? labels)
    {
        var annotations = new Annotations { Name = name };
        AddLabels(annotations.Labels, labels);
        return annotations;
    }

    /// <summary>Adds the labels from the file, plus the stack's namespace label.</summary>
    /// <param name="target">The labels to add to.</param>
    /// <param name="labels">The labels in the file, or null.</param>
    public void AddLabels(IDictionary<string, string> target, ComposeMap? labels)
    {
        AddAll(target, labels);
        target[StackLabels.Namespace] = stack;
    }

    /// <summary>Creates a driver with its options.</summary>
    /// <param name="name">The driver name.</param>
    /// <param name="options">The options in the file, or null.</param>
    public static Driver ToDriver(string name, ComposeMap? options)
    {
        var driver = new Driver { Name = name };
        AddAll(driver.Options, options);
        return driver;
    }

    /// <summary>Copies a mapping of strings into a dictionary.</summary>
    /// <param name="target">The destination dictionary.</param>
    /// <param name="source">The mapping in the file, or null.</param>
    public static void AddAll(IDictionary<string, string> target, ComposeMap? source)
    {
        foreach (ComposeEntry entry in source?.Entries ?? [])
        {
            target[entry.Key] = ((ComposeScalar)entry.Value).Text;
        }
    }
}
