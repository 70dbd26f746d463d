// SPDX-License-Identifier: Apache-2.0
namespace Peers;

/// <summary>The empty job. Wolverine finds it by its name, and calls only public types.</summary>
public static class MailHandler
{
    /// <summary>Counts the request.</summary>
    public static void Handle(Mail request) => JobHost.Record(request);
}
