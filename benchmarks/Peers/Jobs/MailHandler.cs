// SPDX-License-Identifier: Apache-2.0
namespace Peers;

/// <summary>The empty job handler. Wolverine discovers it by name, and requires it to be public.</summary>
public static class MailHandler
{
    public static void Handle(Mail request) => JobHost.Record(request);
}
