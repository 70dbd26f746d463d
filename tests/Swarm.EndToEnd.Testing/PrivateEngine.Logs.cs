// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Testing;

public sealed partial class PrivateEngine
{
    partial void KeepLog()
    {
        string log = Path.Combine(Root, "dockerd.log");
        if (File.Exists(log))
        {
            File.Copy(log, KeptLogs.PathOf($"dockerd-{_script.Id}"), overwrite: true);
        }
    }
}
