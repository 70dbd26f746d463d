// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose;

/// <summary>The names and labels of the objects of a stack. They are the same as with <c>docker stack deploy</c>.</summary>
/// <param name="stack">The name of the stack.</param>
/// <param name="file">The file, in its long form.</param>
internal sealed class StackNames(string stack, ComposeMap file)
{
    /// <summary>Adds the name of the stack to a key.</summary>
    /// <param name="key">The key in the file, for example <c>web</c>.</param>
    /// <returns>For example <c>shop_web</c>.</returns>
    public string Scope(string key) => $"{stack}_{key}";

    /// <summary>Finds a network, volume, secret or config of the file.</summary>
    /// <param name="kind">The kind: the name of its section without the last letter.</param>
    /// <param name="key">The key in this section.</param>
    /// <returns>The definition. Null if there is none.</returns>
    public ComposeMap? TryFind(string kind, string key) => file.Map(kind + "s")?.Map(key);

    /// <summary>Finds a network, volume, secret or config that a service needs.</summary>
    /// <param name="at">The place where the service names it.</param>
    /// <returns>The definition.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The file does not define the object.</exception>
    public ComposeMap Find(ComposePosition at, string kind, string key) =>
        TryFind(kind, key) ?? throw ComposeRules.Undefined.Rejection(at, kind, key);

    /// <summary>Gets the name of an object in the cluster.</summary>
    /// <param name="key">The key of the object in the file.</param>
    /// <param name="definition">Its definition.</param>
    /// <returns>The name in the definition. Otherwise the key, with the name of the stack if the object belongs to the stack.</returns>
    public string GetName(string key, ComposeMap definition)
    {
        if (definition.Text("name") is { Length: > 0 } name)
        {
            return name;
        }

        return IsExternal(definition) ? key : Scope(key);
    }

    /// <summary>Gets the name of an object that a service needs.</summary>
    /// <param name="at">The place where the service names it.</param>
    /// <returns>The name in the cluster.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The file does not define the object.</exception>
    public string GetName(ComposePosition at, string kind, string key) => GetName(key, Find(at, kind, key));

    /// <summary>Gets whether an object exists outside the stack.</summary>
    /// <returns>True if the stack only uses it.</returns>
    public static bool IsExternal(ComposeMap definition) => definition.Flag("external");

    /// <summary>Creates the name and the labels of an object of the stack.</summary>
    /// <param name="name">The name in the cluster.</param>
    /// <param name="labels">The labels in the file, or null.</param>
    public Annotations Annotate(string name, ComposeMap? labels)
    {
        var annotations = new Annotations { Name = name };
        AddLabels(annotations.Labels, labels);
        return annotations;
    }

    /// <summary>Adds the labels of the file, and the label of the stack.</summary>
    /// <param name="target">The labels of the object.</param>
    /// <param name="labels">The labels in the file, or null.</param>
    public void AddLabels(IDictionary<string, string> target, ComposeMap? labels)
    {
        AddAll(target, labels);
        target[StackLabels.Namespace] = stack;
    }

    /// <summary>Creates a driver with its options.</summary>
    /// <param name="name">The name of the driver.</param>
    /// <param name="options">The options in the file, or null.</param>
    public static Driver ToDriver(string name, ComposeMap? options)
    {
        var driver = new Driver { Name = name };
        AddAll(driver.Options, options);
        return driver;
    }

    /// <summary>Copies a mapping of texts.</summary>
    /// <param name="target">Receives the texts.</param>
    /// <param name="source">The mapping in the file, or null.</param>
    public static void AddAll(IDictionary<string, string> target, ComposeMap? source)
    {
        foreach (ComposeEntry entry in source?.Entries ?? [])
        {
            target[entry.Key] = ((ComposeScalar)entry.Value).Text;
        }
    }
}
