using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Follows each message through a <see cref="SimNetwork"/>.</summary>
internal interface IMessageRecorder
{
    /// <summary>Records that a message or a duplicate is in flight. It holds the slot until its delivery.</summary>
    void RecordSend(int slot, int from, int to, in Envelope envelope);

    /// <summary>Records that a stream carries a message. The result takes whether it was received.</summary>
    Action<bool> RecordStreamed(int from, int to, in Envelope envelope);

    /// <summary>
    /// Starts the delivery of a message, which may still be lost. Every outcome recorded until <see cref="EndDelivery"/> applies
    /// to this message.
    /// </summary>
    void BeginDelivery(int slot);

    /// <summary>Ends the delivery, and records whether the message was received.</summary>
    void EndDelivery(bool isReceived);
}
