// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Rpc;

/// <summary>
/// Log messages for this package. Consumers may depend on the event IDs and names, so add new events rather than changing existing ones.
/// </summary>
internal static partial class RpcLog
{
    [LoggerMessage(EventId = 404, Level = LogLevel.Error, Message = "{Method} failed")]
    internal static partial void CallFailed(ILogger logger, string method, Exception error);

    [LoggerMessage(EventId = 406, Level = LogLevel.Information, Message = "cannot {Step} {Address}: {Problem}")]
    internal static partial void EnrollStepFailed(ILogger logger, string step, string address, string problem);
}
