// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Networking.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Tells users through the labels of the node which published ports do not work on its machine. Thread-safe.</summary>
internal sealed class UnpublishedPortLabels
{
    private Action? _onNew;
    private Dictionary<string, string> _reported = [];

    /// <summary>Creates the labels for a description of the node. Each value is the reason why the port does not work.</summary>
    public static Dictionary<string, string> Create(IReadOnlyList<UnpublishedPort> ports)
    {
        var labels = new Dictionary<string, string>();
        foreach (UnpublishedPort port in ports.Take(UnpublishedPorts.MaxPorts))
        {
            labels[UnpublishedPorts.LabelOf(port.Port, port.Protocol.ToString())] =
                port.Reason.Length > 0 ? port.Reason : UnpublishedPorts.NoAddress;
        }

        return labels;
    }

    /// <summary>Sets what to call if another port does not work. Replaces the last callback.</summary>
    public void Watch(Action onNew) => Volatile.Write(ref _onNew, onNew);

    /// <summary>Compares the ports with the last call. Call it after each change of the kernel.</summary>
    public void Report(IReadOnlyList<UnpublishedPort> ports)
    {
        // A user who has just published the port waits for the result. The next regular description reports that a port works again.
        Dictionary<string, string> labels = Create(ports);
        Dictionary<string, string> before = Interlocked.Exchange(ref _reported, labels);
        if (labels.Keys.Except(before.Keys).Any())
        {
            Volatile.Read(ref _onNew)?.Invoke();
        }
    }
}
