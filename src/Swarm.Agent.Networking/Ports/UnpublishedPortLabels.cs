// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Networking.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Uses node labels to report ports that could not be published on this machine. This class is thread-safe.</summary>
internal sealed class UnpublishedPortLabels
{
    private Action? _onNew;
    private Dictionary<string, string> _reported = [];

    /// <summary>Creates labels for the node description. Each value explains why the port could not be published.</summary>
    public static Dictionary<string, string> Create(IReadOnlyList<UnpublishedPort> ports)
    {
        var labels = new Dictionary<string, string>();
        foreach (UnpublishedPort port in ports.Take(NodeProblems.MaxPorts))
        {
            labels[NodeProblems.GetPortLabel(port.Port, port.Protocol.ToString())] =
                port.Reason.Length > 0 ? port.Reason : NodeProblems.NoPortAddress;
        }

        return labels;
    }

    /// <summary>Sets the callback to invoke when a new port fails, replacing any previous callback.</summary>
    public void Watch(Action onNew) => Volatile.Write(ref _onNew, onNew);

    /// <summary>
    /// Invokes the callback if a new port has failed since the last call. Call this after each kernel configuration change.
    /// </summary>
    public void Report(IReadOnlyList<UnpublishedPort> ports)
    {
        // Report new failures immediately, because the user who published the port is waiting. Recoveries can wait for the next periodic
        // node description.
        Dictionary<string, string> labels = Create(ports);
        Dictionary<string, string> before = Interlocked.Exchange(ref _reported, labels);
        if (labels.Keys.Except(before.Keys).Any())
        {
            Volatile.Read(ref _onNew)?.Invoke();
        }
    }
}
